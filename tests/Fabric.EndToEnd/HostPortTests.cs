using System.Net;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Two nodes with addresses of both families for pods, and a machine beside them.</summary>
public sealed class HostPortLab() : EndToEndLab(2, ("cluster-cidr", "10.244.0.0/16,fd00:10:244::/48"))
{
    protected override Task PrepareAsync()
    {
        ServiceLab.MakeOutside(Underlay);
        return Task.CompletedTask;
    }
}

/// <summary>The capability portMappings, served by Fabric itself.</summary>
public sealed class HostPortTests(HostPortLab lab) : IClassFixture<HostPortLab>
{
    private const int PodPort = 8080;

    private string NodeAddress => lab.First.Lab.Address.ToString();

    [SkippableTheory]
    [InlineData("tcp")]
    [InlineData("udp")]
    [Trait("Tier", "release")]
    public Task A_host_port_leads_to_the_pod_from_everywhere(string protocol) => lab.TestAsync(async () =>
    {
        using var pod = await AddAsync($$"""{"hostPort": 7080, "containerPort": {{PodPort}}, "protocol": "{{protocol}}"}""");
        using var server = Serve(pod, protocol);
        using var neighbour = await lab.First.AddPodAsync(ipv6: true);
        using var remote = await lab.Second.AddPodAsync(ipv6: true);
        var block = pod.Address[..pod.Address.LastIndexOf('.')];
        var blockV6 = pod.AddressV6[..pod.AddressV6.LastIndexOf(':')];

        // Whom the server sees: strangers and pods under their own address, the node under its identity, and itself as the node.
        Assert.Equal($"pod {ServiceLab.Outside}", await AskAsync(lab.Underlay.Namespace, protocol, NodeAddress));
        Assert.Equal($"pod {block}.2", await AskAsync(lab.First.Namespace, protocol, NodeAddress));
        Assert.Equal($"pod {block}.2", await AskAsync(lab.First.Namespace, protocol, "127.0.0.1"));
        Assert.Equal($"pod {neighbour.Address}", await AskAsync(neighbour.Namespace, protocol, NodeAddress));
        Assert.Equal($"pod {block}.2", await AskAsync(pod.Namespace, protocol, NodeAddress));
        Assert.Equal($"pod {lab.Second.Lab.Address}", await AskAsync(remote.Namespace, protocol, NodeAddress));
        Assert.Equal($"pod {blockV6}:2", await AskAsync(lab.First.Namespace, protocol, $"{blockV6}:1"));
        Assert.Equal($"pod {neighbour.AddressV6}", await AskAsync(neighbour.Namespace, protocol, $"{blockV6}:1"));
        Assert.Equal($"pod {blockV6}:2", await AskAsync(pod.Namespace, protocol, $"{blockV6}:1"));
        (await pod.CheckAsync()).MustSucceed();
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_host_port_of_one_address_leads_there_only() => lab.TestAsync(async () =>
    {
        using var pod = await AddAsync(
            $$"""{"hostPort": 7080, "containerPort": {{PodPort}}, "protocol": "tcp", "hostIP": "127.0.0.1"}""");
        using var server = Serve(pod, "tcp");
        using var other = await AddAsync(
            $$"""{"hostPort": 7080, "containerPort": {{PodPort}}, "protocol": "TCP", "hostIP": "{{NodeAddress}}"}""");
        using var others = LabTraffic.Serve(other.Namespace, PodPort, "other");

        Assert.StartsWith("pod ", await AskAsync(lab.First.Namespace, "tcp", "127.0.0.1"), StringComparison.Ordinal);
        Assert.StartsWith("other ", await AskAsync(lab.First.Namespace, "tcp", NodeAddress), StringComparison.Ordinal);
        Assert.StartsWith("other ", await AskAsync(lab.Underlay.Namespace, "tcp", NodeAddress), StringComparison.Ordinal);
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_host_port_has_one_pod_and_is_free_after_its_DEL() => lab.TestAsync(async () =>
    {
        const string Mapping = """{"hostPort": 7081, "containerPort": 80}""";
        using var holder = await AddAsync(Mapping);
        using var second = New(Mapping);

        var refused = (await second.Call("ADD").RunAsync()).MustFail(110);

        Assert.Contains($"7081/tcp is in use by pod default/{holder.ContainerId}", refused.Message, StringComparison.Ordinal);
        Assert.Equal(["lo"], LinksOf(second));
        Assert.Equal(holder.Added!.Stdout, (await holder.Call("ADD").RunAsync()).MustSucceed().Stdout);
        (await holder.DelAsync()).MustSucceed();
        Assert.DoesNotContain("dport 7081", Rules(), StringComparison.Ordinal);
        await second.AddAsync();
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task Of_two_pods_that_ask_at_once_one_gets_the_port() => lab.TestAsync(async () =>
    {
        const string Mapping = """{"hostPort": 7082, "containerPort": 80}""";
        using var one = New(Mapping);
        using var two = New(Mapping);

        var runs = await Task.WhenAll(one.Call("ADD").RunAsync(), two.Call("ADD").RunAsync());

        Assert.Equal([0, 110], runs.Select(r => r.Code).Order());
        foreach (var pod in (Pod[])[one, two])
            (await pod.DelAsync()).MustSucceed();
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_deleted_rule_comes_back_and_the_agents_death_changes_nothing() => lab.TestAsync(async () =>
    {
        using var pod = await AddAsync($$"""{"hostPort": 7083, "containerPort": {{PodPort}}}""");
        using var server = Serve(pod, "tcp");
        lab.First.Namespace.Run("nft", "flush", "chain", "inet", "fabric", "node_ports");

        await LabWait.UntilAsync(() => Task.FromResult(Rules().Contains("dport 7083", StringComparison.Ordinal)), "the rule is back");
        lab.First.Agent!.Kill();
        Assert.StartsWith("pod ", await AskAsync(lab.Underlay.Namespace, "tcp", NodeAddress, 7083), StringComparison.Ordinal);
        await lab.First.StartAsync();

        Assert.StartsWith("pod ", await AskAsync(lab.Underlay.Namespace, "tcp", NodeAddress, 7083), StringComparison.Ordinal);
        (await pod.CheckAsync()).MustSucceed();
        (await pod.DelAsync()).MustSucceed();
        Assert.DoesNotContain("node_ports", Rules(), StringComparison.Ordinal);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task An_ADD_that_died_with_the_agent_leaves_no_host_port() => lab.TestAsync(async () =>
    {
        using var pod = New("""{"hostPort": 7084, "containerPort": 80}""");
        using var adding = pod.Call("ADD").Start();
        await lab.First.WaitForEventAsync<PortEvent.AttachmentRequested>(e => e.Runtime.HostPorts.Any(p => p.Port == 7084), "the port is asked for");
        await lab.First.CrashAndRestartAsync();
        await CniCall.ReadAsync(adding);
        (await pod.DelAsync()).MustSucceed();

        Assert.DoesNotContain("dport 7084", Rules(), StringComparison.Ordinal);
        using var next = await AddAsync("""{"hostPort": 7084, "containerPort": 80}""");
    });

    /// <summary>A sender that never stops keeps its conntrack entry, which leads to where it led before there was a pod.</summary>
    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_udp_sender_from_before_reaches_the_new_pod_and_then_its_successor() => lab.TestAsync(async () =>
    {
        const int SourcePort = 40053;
        Task<string?> AskAgainAsync() => LabTraffic.AskDatagramAsync(lab.Underlay.Namespace, NodeAddress, 7085, SourcePort);
        using (LabTraffic.ServeDatagrams(lab.First.Namespace, lab.First.Lab.Address, 7085, "node"))
            Assert.StartsWith("node ", await AskAgainAsync(), StringComparison.Ordinal);
        const string Mapping = """{"hostPort": 7085, "containerPort": 8080, "protocol": "udp"}""";

        using (var pod = await AddAsync(Mapping))
        {
            using var server = Serve(pod, "udp");
            Assert.StartsWith("pod ", await AskAgainAsync(), StringComparison.Ordinal);
            (await pod.DelAsync()).MustSucceed();
        }
        using var successor = await AddAsync(Mapping);
        using var another = LabTraffic.ServeDatagrams(successor.Namespace, IPAddress.IPv6Any, PodPort, "successor");

        Assert.StartsWith("successor ", await AskAgainAsync(), StringComparison.Ordinal);
    });

    [SkippableTheory]
    [InlineData("""{"hostPort": 0, "containerPort": 80}""", "runtimeConfig.portMappings[0].hostPort = 0")]
    [InlineData("""{"hostPort": 80}""", "runtimeConfig.portMappings[0].containerPort is missing")]
    [InlineData("""{"hostPort": 80, "containerPort": 80, "protocol": "icmp"}""", "runtimeConfig.portMappings[0].protocol = \"icmp\"")]
    [InlineData("""{"hostPort": 80, "containerPort": 80, "hostIP": "here"}""", "runtimeConfig.portMappings[0].hostIP = \"here\"")]
    [InlineData("""{"hostPort": 80, "containerPort": 80}, {"hostPort": 80, "containerPort": 81}""", "runtimeConfig.portMappings[1]")]
    [InlineData("""{"hostPort": 4789, "containerPort": 80, "protocol": "udp"}""", "4789/udp")]
    [Trait("Tier", "release")]
    public Task A_wrong_mapping_is_refused_and_nothing_is_made(string mapping, string part) => lab.TestAsync(async () =>
    {
        using var pod = New(mapping);

        var refused = (await pod.Call("ADD").RunAsync()).MustFail(7);

        Assert.Contains(part, refused.Message, StringComparison.Ordinal);
        Assert.Equal(["lo"], LinksOf(pod));
        // The runtime has kept the same configuration for its DEL.
        (await pod.DelAsync()).MustSucceed();
    });

    private static IEnumerable<string> LinksOf(Pod pod) => System.Text.Json.Nodes.JsonNode.Parse(pod.Namespace.Ip("-json", "link", "show"))!.AsArray()
        .Select(l => l!["ifname"]!.GetValue<string>());

    private string Rules() => lab.First.Namespace.Run("nft", "list", "table", "inet", "fabric");

    private Pod New(string mappings) => lab.First.NewPod(ipv6: true, $$$"""{"runtimeConfig": {"portMappings": [{{{mappings}}}]}}""");

    private Task<Pod> AddAsync(string mappings) => New(mappings).AddAsync();

    private static IDisposable Serve(Pod pod, string protocol) => protocol == "tcp"
        ? LabTraffic.Serve(pod.Namespace, PodPort, "pod")
        : LabTraffic.ServeDatagrams(pod.Namespace, IPAddress.IPv6Any, PodPort, "pod");

    private static Task<string?> AskAsync(LabNamespace from, string protocol, string address, int port = 7080) => protocol == "tcp"
        ? LabTraffic.AskAsync(from, address, port)
        : LabTraffic.AskDatagramAsync(from, address, port);
}
