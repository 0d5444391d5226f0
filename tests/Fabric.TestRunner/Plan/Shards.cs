using static Fabric.TestRunner.Jobs;

namespace Fabric.TestRunner;

/// <summary>The full tier. A new test project joins the shard <c>unit</c> by itself, and a new end-to-end class the shard <c>pods</c>.</summary>
internal static class Shards
{
    /// <summary>One night.</summary>
    public static readonly TimeSpan Budget = TimeSpan.FromHours(6);

    private const string Bench = "bench/Fabric.Bench", Demo = "tests/Fabric.Demo", CliTests = "tests/Fabric.Cli.Tests";

    /// <summary>Too slow for the release gate, which has the rest of its project.</summary>
    private const string SimulatedYear = "Archive/SimulatedYear";

    /// <summary>The end-to-end classes that make sense on the kernel datapath only.</summary>
    private static readonly string[] s_encryption = ["Encryption/Encrypt*", "Encryption/OtherPrograms"], s_cluster = ["UserCluster/*"];

    /// <summary>A class belongs to the first shard that selects it.</summary>
    private static readonly (string Name, int Minutes, Needs Needs, string[] Classes)[] s_endToEnd =
    [
        ("check", 20, Needs.Images, ["Checks/Check"]),
        ("check-faults", 15, Needs.Images, ["Checks/CheckDiagnosis"]),
        ("operations", 20, Needs.Images, ["DocumentedOperation"]),
        ("install", 15, Needs.Images, ["Helm/Helm", "OvsInPod"]),
        ("talos", 10, Needs.Images, ["Helm/Talos"]),
        ("migration", 15, Needs.Images, ["*/FlannelMigration", "Kubelet"]),
        ("cilium-migration", 15, Needs.Images, ["*/CiliumMigration"]),
        ("guides", 20, Needs.Images,
            ["GuideExample", "Routing/RoutingGuide", "Services/KubeletService", "Egress/KubeletEgress", "WhatIf/KubeletWhatIf", "Diagnosis/KubeletWhy"]),
        ("tutorial", 15, Needs.Images | Needs.Ui, ["Tutorial"]),
        ("ip-pools-guide", 10, Needs.Images, ["IpPools/KubeletPool"]),
        ("ip-pools", 10, Needs.None, ["IpPools/*"]),
        ("packages", 10, Needs.Images | Needs.Package, ["Image", "ImageContent", "Package"]),
        ("arm64", 10, Needs.Images | Needs.Package | Needs.Arm64 | Needs.Emulator, ["Arm64"]),
        ("upgrade", 10, Needs.ReleasedAgent, ["Upgrade", "Services/ProxyUpgrade", "Checks/DryRun"]),
        ("model", 20, Needs.None, ["Model/*"]),
        ("service-incidents", 20, Needs.None, ["Diagnosis/ServiceIncident"]),
        ("policy-incidents", 20, Needs.None, ["Diagnosis/PolicyIncident"]),
        ("generated-incidents", 10, Needs.None, ["Diagnosis/ClientOracle"]),
        ("capture", 10, Needs.None, ["Capture/*"]),
        ("node-incidents", 20, Needs.None, ["Diagnosis/*"]),
        ("archive-chart", 10, Needs.Images, ["Archive/KubeletArchive"]),
        ("archive-removal", 20, Needs.Images, ["Archive/KubeletRemoval"]),
        ("teams", 15, Needs.Ui, ["Archive/Team*"]),
        ("archive", 10, Needs.None, ["Archive/*"]),
        ("domain-names", 10, Needs.None, ["DomainNames/*"]),
        ("real-ends", 10, Needs.None, ["Policy/RealEnds/*"]),
        ("policies", 15, Needs.None, ["*Policy*", "FlowRecords/*", "WhatIf/*"]),
        ("services", 15, Needs.None, ["*Service*"]),
        ("addresses", 15, Needs.None, ["VirtualIps/*", "Egress/*", "Cilium/ConvertedCluster"]),
        ("routing", 15, Needs.None, ["Routing/*", "Bgp/*"]),
        ("compatibility", 15, Needs.ReleasedAgent, ["Compatibility/*", "SecondaryInterfaces", "*Network"]),
        ("membership", 15, Needs.None, ["AgentCluster", "Cluster", "Etcd", "Kubernetes*", "Membership", "TroubledApi", "Monitoring/*"]),
        ("recovery", 15, Needs.None, ["Agent*", "Crash", "Journal*", "OvsRestart", "Past", "Store*", "Trace", "Cause", "Verify"]),
    ];

    public static IReadOnlyList<Part> Of(Checkout checkout)
    {
        Part[] named =
        [
            new("kernel-cluster", Minutes(20), InGuest(EndToEnd, ClassSelection.Of(s_cluster)).Needing(Needs.Images).WithKubernetes()),
            new("kernel-talos", Minutes(15), InGuest(EndToEnd, ClassSelection.Of("Helm/Talos")).Needing(Needs.Images).WithKubernetes()),
            new("kernel-encryption", Minutes(15), InGuest(EndToEnd, new(s_encryption, ["*Image"])), InGuest(KernelTests, ClassSelection.Of("Encryption/*"))),
            new("kernel-image", Minutes(5), InGuest(EndToEnd, ClassSelection.Of("Encryption/EncryptedImage")).Needing(Needs.Images)),
            new("kernel-routing", Minutes(15), InGuest(EndToEnd, ClassSelection.Of("Bgp/*", "Routing/DirectRouting", "Routing/RoutingMode"))),
            new("kernel-domain-names", Minutes(15), InGuest(EndToEnd, ClassSelection.Of("DomainNames/*")).WithKubernetes()),
            .. ((string[])["Node", "Policy", "Service"]).Select(kind => new Part($"kernel-{kind.ToLowerInvariant()}-incidents", Minutes(20),
                InGuest(EndToEnd, ClassSelection.Of($"Diagnosis/{kind}Incident")).WithKubernetes())),
            new("kernel-generated-incidents", Minutes(10), InGuest(EndToEnd, ClassSelection.Of("Diagnosis/ClientOracle")).WithKubernetes()),
            new("kernel-ip-pools", Minutes(15),
                InGuest(EndToEnd, ClassSelection.Of("IpPools/PoolAgent", "IpPools/RoutedPool", "IpPools/LocalService")).WithKubernetes()),
            new("kernel-archive", Minutes(10), InGuest(EndToEnd, ClassSelection.Of("Archive/DeadNode")).WithKubernetes()),
            // The API server must be in the guest, because it connects to the history server.
            new("kernel-teams", Minutes(20), InGuest(EndToEnd, ClassSelection.Of("Archive/TeamIsolation")) with { KubernetesOption = "--api-server-inside" }),
            new("kernel-model", Minutes(20), InGuest(EndToEnd, ClassSelection.Of("Model/*")).WithKubernetes()),
            new("kernel-real-ends", Minutes(10), InGuest(EndToEnd, ClassSelection.Of("Policy/RealEnds/*")).WithKubernetes()),
            new("kernel-recovery", Minutes(10), InGuest(EndToEnd, ClassSelection.Of("HostChanges", "Journal*", "OvsRestart"))),
            new("kernel-networks", Minutes(15), InGuest(EndToEnd, ClassSelection.Of("ProviderNetwork", "VirtualNetwork")).WithKubernetes()),
            new("kernel-features", Minutes(15), InGuest(KernelTests, new(null, ["Encryption/*"]))),
            new("kernel-pipeline", Minutes(15),
                InGuest(NodeTests, ClassSelection.Of("*Traffic", "Pipeline/PipelineSecurity")),
                InGuest(EndToEnd, ClassSelection.Of("Tunnel", "*/Flannel", "Policy/NetworkPolicy")),
                InGuest("tests/Fabric.Linux.Tests", ClassSelection.Of("RouteNetlink")).Where("Tier=kernel")),
            new("debian-kernel", Minutes(15), InGuest(KernelTests).Where("(Debian=quick|Debian=all)") with { Kernel = Kernel.Debian }),
            .. Releases.KernelShards,
            .. EndToEndShards(),
            .. Releases.UserspaceShards,
            new("benchmarks", Minutes(15),
                new ProgramJob(Bench, Kernel.Host, "all", "--smallest") { Needs = Needs.Programs | Needs.Ui | Needs.Browser, StartsGuest = true }),
            new("kernel-benchmarks", Minutes(5), new ProgramJob(Bench, Kernel.Uml, "encryption", "--smallest") { Needs = Needs.Programs }),
            new("demos", Minutes(10), [.. ((string[][])[[], ["--kubernetes"], ["--compat"]])
                .Select(arguments => new ProgramJob(Demo, Kernel.Host, arguments) { Needs = Needs.Programs })]),
            new("web-ui", Minutes(5), OnHost("tests/Fabric.Browser")),
            new("agent", Minutes(10), OnHost(NodeTests)),
            new("stores", Minutes(10), OnHost("tests/Fabric.Cluster.Tests"), OnHost("tests/Fabric.Remoting.Tests")),
            new("archive-year", Minutes(10), OnHost(CliTests, ClassSelection.Of(SimulatedYear))),
            new("lint", Minutes(5), OnHost("tests/Fabric.Tidy"), OnHost("tests/Fabric.TestRunner.Tests"), OnHost(CliTests, new(null, [SimulatedYear]))),
        ];
        // They come last: they can use all processors, and so end together with the others.
        Part[] simulations =
        [
            new("simulation-cluster", Minutes(20), OnHost(Simulation, ClassSelection.Of("Cluster/ClusterSimulation"))),
            new("simulation-kubernetes", Minutes(20), OnHost(Simulation, ClassSelection.Of("Cluster/KubernetesSimulation"))),
            new("simulation-node", Minutes(20), OnHost(Simulation, ClassSelection.Of("Machine/*", "Node/*"))),
            new("simulation-features", Minutes(20),
                OnHost(Simulation, new(null, ["Cluster/ClusterSimulation", "Cluster/KubernetesSimulation", "Machine/*", "Node/*"]))),
        ];
        var others = checkout.TestProjects.Except(named.Concat(simulations).SelectMany(shard => shard.Jobs)
            .Where(job => job is { Kernel: Kernel.Host, Release: null }).Select(job => job.Project));
        var unit = new Part("unit", Minutes(10), [.. others.Where(project => project != KernelTests).Select(project => OnHost(project))]);
        return ReleaseGate.MarkIn([.. ReleaseGate.Selections, .. named, unit, .. simulations]);
    }

    /// <summary>The end-to-end classes that run on the userspace datapath.</summary>
    public static ClassSelection UserspaceClasses => new(null, [.. s_encryption, .. s_cluster]);

    /// <summary>The end-to-end shards on the userspace datapath.</summary>
    private static IEnumerable<Part> EndToEndShards()
    {
        var taken = UserspaceClasses.Excluded;
        foreach (var (name, minutes, needs, classes) in s_endToEnd)
        {
            yield return new Part(name, Minutes(minutes), OnHost(EndToEnd, new(classes, taken)).Needing(needs));
            taken = [.. taken, .. classes];
        }
        yield return new Part("pods", Minutes(15), OnHost(EndToEnd, new(null, taken)));
    }

    private static TimeSpan Minutes(int count) => TimeSpan.FromMinutes(count);
}
