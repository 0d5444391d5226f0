using static Fabric.TestRunner.Jobs;

namespace Fabric.TestRunner;

/// <summary>The shards that repeat the tests of Open vSwitch, FRR, nftables and containerd with the versions of other Debian releases.</summary>
internal static class Releases
{
    private static readonly (string Name, string Codename)[] s_tested = [("12", "bookworm"), ("13", "trixie"), ("testing", "testing")];

    /// <summary>The tested releases that this machine does not run. All other shards test the one that it does.</summary>
    private static IEnumerable<string> Others => s_tested.Where(release => !File.Exists("/etc/os-release")
        || !File.ReadLines("/etc/os-release").Contains($"VERSION_CODENAME={release.Codename}")).Select(release => release.Name);

    public static IEnumerable<Part> KernelShards => Others.Select(release => Shard($"debian-{release}-kernel", release,
        InGuest(NodeTests, ClassSelection.Of("*Traffic", "Pipeline/PipelineSecurity")),
        InGuest(EndToEnd, ClassSelection.Of("Tunnel", "Bgp/*", "Trace")),
        InGuest(KernelTests, ClassSelection.Of("FlowKind", "PodTraffic", "Recovery", "Services/Service"))));

    public static IEnumerable<Part> UserspaceShards => Others.Select(release => Shard($"debian-{release}", release,
        OnHost("tests/Fabric.Ovs.Tests"),
        OnHost("tests/Fabric.Linux.Tests"),
        OnHost(NodeTests, ClassSelection.Of("*Traffic", "*Pipeline/*", "Drivers/OwnedTable")),
        OnHost(EndToEnd, ClassSelection.Of("Containerd", "Tunnel", "Bgp/*", "Trace")),
        // Outcomes depend on the format of the conntrack listing.
        OnHost(EndToEnd, ClassSelection.Of("Diagnosis/*")).Where("Shard=native"),
        OnHost(EndToEnd, ClassSelection.Of("Kubelet")).Needing(Needs.Images)));

    private static Part Shard(string name, string release, params TestJob[] jobs) =>
        new(name, TimeSpan.FromMinutes(15), [.. jobs.Select(job => job with { Release = release })]);
}
