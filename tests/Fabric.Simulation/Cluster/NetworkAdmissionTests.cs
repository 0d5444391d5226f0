using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Cluster;
using Fabric.Messages;
using Fabric.Messages.Cni;
using static Fabric.Simulation.PoolWorld;

namespace Fabric.Simulation;

/// <summary>Which pods may join the virtual network <c>blue</c>, and choose their address or MAC.</summary>
public sealed class NetworkAdmissionTests
{
    private const string BlueSubnets = "subnets: [{cidr: 10.9.0.0/24}, {cidr: 'fd09::/64'}]", TeamBlue = "namespaceSelector: {matchLabels: {team: blue}}";

    private const string Mac = "02:00:00:00:00:77";

    private static readonly NetworkName s_blue = new("blue");

    [Fact]
    public void A_network_admits_only_the_namespaces_that_it_selects() => Play(world =>
    {
        PutNetwork(world, "");
        world.AwaitStatus("networks", "blue", "but admits no pod: set spec.namespaceSelector");
        var pod = world.Schedule("a", 0, "web", Annotation("network", "blue"));
        world.MustRefuse(pod, 7, "may not join network blue, which admits no pod: set spec.namespaceSelector of Network blue");

        PutNetwork(world, TeamBlue);
        world.MustRefuse(pod, 7, "may not join network blue: select the namespace default in spec.namespaceSelector of Network blue");
        Assert.Empty(world.Cluster.Networks.HoldersOf(s_blue));

        LabelDefault(world, "blue");
        Assert.StartsWith("10.9.0.", world.Add(pod).Addresses, StringComparison.Ordinal);

        // A repeated ADD keeps its result, but a new pod needs the grant.
        LabelDefault(world, "red");
        world.Add(pod);
        world.MustRefuse(world.Schedule("b", 0, "web", Annotation("network", "blue")), 7, "may not join network blue");
    });

    [Fact]
    public void A_secondary_interface_and_a_configuration_of_Multus_need_the_same_grant() => Play(world =>
    {
        PutNetwork(world, TeamBlue);
        var secondary = world.Schedule("a", 0, "web", """annotations: {k8s.plugin.opnfv.org/nfn-network: '{"interface": [{"name": "blue"}]}'}""");

        world.MustRefuse(secondary, 7, "may not join network blue");
        Assert.StartsWith("7: pod default/multus may not join network blue", AddWithMultus(world, "default", s_blue), StringComparison.Ordinal);

        LabelDefault(world, "blue");
        Assert.Null(AddWithMultus(world, "default", s_blue));
    });

    [Fact]
    public void A_network_without_an_object_admits_no_pod_until_an_object_adopts_it() => Play(world =>
    {
        world.Finish(() => world.Operator.CreateAsync(s_blue, new NetworkSubnet(Cidr.Parse("10.9.0.0/24"), IpAddress.Parse("10.9.0.1"), [], 26)));
        var pod = world.Schedule("a", 0, "web", Annotation("network", "blue"));
        world.MustRefuse(pod, 7, "set spec.namespaceSelector in a new Network object with the name and subnets of blue");

        PutNetwork(world, "namespaceSelector: {}", "subnets: [{cidr: 10.8.0.0/24}]");
        world.MustRefuse(pod, 7, "which admits no pod");

        PutNetwork(world, "namespaceSelector: {}", "subnets: [{cidr: 10.9.0.0/24}]");
        world.Add(pod);
    });

    [Fact]
    public void A_pod_waits_while_the_object_or_its_namespace_is_unknown() => Play(world =>
    {
        // A namespace without labels would match.
        PutNetwork(world, "namespaceSelector: {matchExpressions: [{key: untrusted, operator: DoesNotExist}]}");
        world.Kubernetes.IsDown = true;
        Assert.Matches("^11: .* waits to join network blue: .* can't be read from the Kubernetes API", AddWithMultus(world, "default", s_blue));

        world.Kubernetes.Heal();
        world.Pass(90);
        Assert.Matches("^11: .* the labels of the namespace unseen have not been read", AddWithMultus(world, "unseen", s_blue));
        Assert.Null(AddWithMultus(world, "default", s_blue));
    });

    [Theory]
    [InlineData("addresses", "10.9.0.77", "the address 10.9.0.77")]
    [InlineData("addresses", "fd09::77", "the address fd09::77")]
    [InlineData("mac", Mac, $"the MAC {Mac}")]
    public void A_pod_chooses_its_address_or_MAC_only_if_the_network_allows_it(string key, string value, string choice) => Play(world =>
    {
        PutNetwork(world, "namespaceSelector: {}");
        var pod = world.Schedule("a", 0, "web", $"annotations: {{fabric.cni.dev/network: blue, fabric.cni.dev/{key}: '{value}'}}");
        world.MustRefuse(pod, 7, $"may not choose {choice} on network blue: set spec.allowStaticAddresses of Network blue to true");

        PutNetwork(world, "namespaceSelector: {}, allowStaticAddresses: true");
        world.Add(pod);
        Assert.Contains(value, $"{pod.Addresses} {pod.Mac}", StringComparison.Ordinal);
    });

    [Fact]
    public void The_default_network_refuses_a_chosen_address_or_MAC() => Play(world =>
    {
        const string Remedy = "on the default network: add default to the agents' option static-address-namespaces";
        foreach (var address in world.Cluster.Machines[0].Agent.Core!.Fold.State.PodCidrs.Select(cidr => cidr.At(4)))
        {
            world.MustRefuse(world.Schedule("a", 0, "web", Annotation("addresses", $"{address}")), 7, $"may not choose the address {address} {Remedy}");
            Assert.EndsWith(Remedy, AddWithMultus(world, "default", null, address), StringComparison.Ordinal);
        }
        world.MustRefuse(world.Schedule("b", 0, "web", Annotation("mac", Mac)), 7, $"may not choose the MAC {Mac} {Remedy}");
        world.MustRefuse(world.Schedule("c", 0, "web", $$"""annotations: {ovnNetwork: '[{"name": "default", "macAddress": "{{Mac}}"}]'}"""), 7, Remedy);
    });

    [Fact]
    public void A_network_of_the_last_release_keeps_the_namespaces_that_used_it_and_admits_no_others() => PlayUpgraded(world =>
    {
        CreateAsLastRelease(world);
        PutNetwork(world, "", "subnets: [{cidr: 10.9.0.0/24}]");
        world.AwaitStatus("networks", "blue", "it admits only the namespaces that have used it, unless you set spec.namespaceSelector");
        world.Add(PodOf(world, "shop", 0));
        var job = world.Add(PodOf(world, "nightly", 1));
        world.Pass(10);
        world.Stop(job);
        world.Pass(600);

        world.Finish(world.Operator.FinalizeAsync);
        world.Pass(30);

        world.Add(PodOf(world, "shop", 2));
        world.Add(PodOf(world, "nightly", 2));
        world.MustRefuse(PodOf(world, "stranger", 2), 7, "select the namespace stranger in spec.namespaceSelector of Network blue");

        PutNetwork(world, "namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: guest}}", "subnets: [{cidr: 10.9.0.0/24}]");
        world.Add(PodOf(world, "guest", 0));
        world.MustRefuse(PodOf(world, "shop", 0), 7, "select the namespace shop");

        world.Pass(10);
        PutNetwork(world, "", "subnets: [{cidr: 10.9.0.0/24}]");
        world.MustRefuse(PodOf(world, "guest", 0), 7, "select the namespace guest");
    });

    private static void CreateAsLastRelease(PoolWorld world)
    {
        var stream = VirtualNetworks.Id("fabric");
        var envelope = new EventEnvelope
        {
            Stream = stream, SequenceNr = 1, CommitId = new CommitId("node-00", 1, 1), Hlc = default, WallTime = DateTimeOffset.UnixEpoch,
            Manifest = "network-created/1", Correlation = CorrelationId.None, Crc32C = 0,
            Payload = """
                {"network":"blue","vni":"4096","isVniChosen":false,"subnets":[{"cidr":"10.9.0.0/24","gateway":"10.9.0.1","excluded":[],"blockPrefixLength":26}]}
                """u8.ToArray(),
        };
        Assert.True(ClusterEvents.Catalog.TryDecode(envelope.Manifest, envelope.Payload.Span, out var created));
        var append = new Append(stream, 0, [envelope.WithChecksum() with { Event = created }], Durability.Synced, []);
        world.Cluster.Store.Written(append);
        world.Finish(async () => await world.Cluster.Store.Disk.AppendAsync(append, CancellationToken.None));
    }

    /// <summary>A pod whose CNI configuration names the network.</summary>
    private static Sandbox PodOf(PoolWorld world, string ns, int node)
    {
        var sandbox = world.Schedule($"{ns}-{node}", node, "web");
        (sandbox.State.Object, sandbox.State.Network) = (sandbox.Pod with { Namespace = ns }, s_blue);
        return sandbox;
    }

    private static void PutNetwork(PoolWorld world, string access, string subnets = BlueSubnets)
    {
        world.Kubernetes.Apply($$"""{apiVersion: fabric.cni.dev/v1alpha1, kind: Network, metadata: {name: blue}, spec: { {{subnets}}, {{access}} } }""");
        world.Await(() => world.Find("networks", "blue") is { } o && $"{o["status"]?["observedGeneration"]}" == $"{o["metadata"]!["generation"]}",
            "the leader has seen the object");
        world.Pass(1);
    }

    private static void LabelDefault(PoolWorld world, string team)
    {
        world.Kubernetes.Apply($$"""{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {team: {{team}} } } }""");
        world.Pass(1);
    }

    /// <summary>An ADD of <c>net1</c> whose configuration names the network and the addresses.</summary>
    /// <returns>The error as "CODE: MESSAGE", or null.</returns>
    private static string? AddWithMultus(PoolWorld world, string ns, NetworkName? network, params ImmutableArray<IpAddress> addresses)
    {
        var machine = world.Cluster.Machines[0];
        var pod = world.Kubernetes.PutPod("multus", machine.Spec.Name, "web") with { Namespace = ns };
        using var sandbox = new SimulatedSandbox(machine.Kernel, machine.NewNamespace());
        var configuration = new CniConfiguration(
            "1.1.0", new NetworkName("attachment"), "fabric-cni", "/cni.sock", 0, null, null, addresses, CniDns.Empty, null, "digest", default, network);
        var request = new CniRequest(CniCommand.Add, AttachmentId.Parse("multus/net1"), sandbox.Ref.Path, CniNetNs.Attached, new CniArgs(pod, "", null, []),
            configuration, [], "/opt/cni/bin", new CorrelationId("multus"));
        CniResultFrame? result = null;
        world.Finish(async () => result = await machine.Agent.CallAsync(request, sandbox));
        var answer = JsonNode.Parse(result!.Stdout.Span)!;
        return result.ExitCode == 0 ? null : $"{answer["code"]}: {answer["msg"]}";
    }

    /// <summary>Plays in a cluster that the last release has founded, and whose upgrade is not final.</summary>
    private static void PlayUpgraded(Action<PoolWorld> scenario, [CallerMemberName] string test = "") => Seeds.Run(test, 1, run =>
    {
        var world = new PoolWorld(run, oldVersions: 3);
        foreach (var machine in world.Cluster.Machines)
        {
            machine.Streams = world.Cluster.Newest;
            machine.CrashAgent(TimeSpan.FromSeconds(1));
            world.Pass(30);
        }

        scenario(world);
    });

    private static void Play(Action<PoolWorld> scenario, [CallerMemberName] string test = "") => Seeds.Run(test, 1, run => scenario(new PoolWorld(run)));
}
