using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Real packets through the flows that TrafficPolicies for the pod 1A compile to.</summary>
[Trait("Feature", "policies")]
public sealed class TrafficPolicyTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>, IAsyncLifetime
{
    private const int Port = 7171, Fragmented = 4000;

    private static readonly bool[] s_families = [false, true];
    private static readonly ImmutableSortedDictionary<string, string> s_noLabels = ImmutableSortedDictionary<string, string>.Empty;

    private readonly PolicyNode _node = new(lab);
    private readonly NodePolicies _policies = new();
    private readonly PeerIndex _peers = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LabRequirements.Missing is null ? ApplyAsync("""  "isolate": []  """) : Task.CompletedTask;

    [SkippableFact]
    public async Task A_rule_for_pings_lets_their_fragments_pass_and_nothing_else()
    {
        await ApplyAsync("""  "ingress": [{"ports": [{"protocol": "ICMP", "type": 8}, {"protocol": "ICMPv6", "type": 128}]}]  """);
        foreach (var address in s_families.Select(lab.Pod1A.Address))
        {
            lab.Pod2A.Namespace.MustPing(address);
            lab.Pod1B.Namespace.MustPing(address, packetBytes: Fragmented, mayFragment: true);
        }
        Assert.All(await Task.WhenAll(s_families.Select(v6 => LabTraffic.AskAsync(lab.Pod1B.Namespace, lab.Pod1A.Address(v6), 8080))), Assert.Null);

        await ApplyAsync("""  "ingress": [{"ports": [{"protocol": "ICMP", "type": 13}, {"protocol": "ICMP", "type": 0}, {"protocol": "ICMPv6"}]}]  """);

        lab.Pod1B.Namespace.MustPing(lab.Pod1A.V6, packetBytes: Fragmented, mayFragment: true);
        Assert.False(lab.Pod1B.Namespace.Pings(lab.Pod1A.V4));
        Assert.False(lab.Pod1B.Namespace.Pings(lab.Pod1A.V4, Fragmented, mayFragment: true));
    }

    [SkippableFact]
    public async Task Denying_other_types_keeps_fragmented_pings()
    {
        const string Ports = """[{"protocol": "ICMP", "type": 0}, {"protocol": "ICMPv6", "type": 0}]""";
        await ApplyAsync($$"""  "isolate": [], "ingress": [{"action": "Deny", "ports": {{Ports}} }]  """);

        foreach (var v6 in s_families)
            lab.Pod1B.Namespace.MustPing(lab.Pod1A.Address(v6), packetBytes: Fragmented, mayFragment: true);
    }

    [SkippableFact]
    public async Task Denying_all_icmp_keeps_neighbor_discovery_and_the_errors_of_allowed_connections()
    {
        const string Deny = """[{"action": "Deny", "ports": [{"protocol": "ICMP"}, {"protocol": "ICMPv6"}]}]""";
        await ApplyAsync($$"""  "isolate": [], "ingress": {{Deny}}, "egress": {{Deny}}  """);
        lab.Pod1A.Namespace.Ip("neighbor", "flush", "all");

        foreach (var v6 in s_families)
        {
            Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(lab.Pod1A.Namespace, lab.Pod1B.Address(v6), Port));
            Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(lab.Pod1B.Namespace, lab.Pod1A.Address(v6), Port));
            Assert.False(lab.Pod1A.Namespace.Pings(lab.Pod1B.Address(v6)));
            Assert.False(lab.Pod1B.Namespace.Pings(lab.Pod1A.Address(v6)));
        }
    }

    [SkippableFact]
    public async Task A_deny_rule_drops_and_counts_datagrams_that_another_rule_allows()
    {
        await ApplyAsync($$"""  "ingress": [{"ports": [{"protocol": "UDP"}]}, {"action": "Deny", "ports": [{"protocol": "UDP", "port": {{Port + 1}} }]}]  """);
        using var allowed = LabTraffic.ServeDatagrams(lab.Pod1A.Namespace, IPAddress.IPv6Any, Port, "allowed");
        using var denied = LabTraffic.ServeDatagrams(lab.Pod1A.Namespace, IPAddress.IPv6Any, Port + 1, "denied");

        foreach (var v6 in s_families)
            Assert.Equal($"allowed {lab.Pod1B.Address(v6)}", await AskAsync(v6, Port, Fragmented));
        Assert.All(await Task.WhenAll(s_families.SelectMany(v6 => new[] { AskAsync(v6, Port + 1, 4), AskAsync(v6, Port + 1, Fragmented) })), Assert.Null);

        lab.PurgeDatapaths();
        var deny = _node.State.Policies.Rules.Values.Single(rule => rule.Action == PolicyAction.Deny);
        Assert.True((await _node.CountAsync()).Rules[deny.Id].Packets >= 4);

        Task<string?> AskAsync(bool v6, int port, int bytes) => LabTraffic.AskDatagramAsync(lab.Pod1B.Namespace, lab.Pod1A.Address(v6), port, bytes: bytes);
    }

    [SkippableFact]
    public async Task An_address_is_outside_until_a_node_has_it()
    {
        const string Spec = """  "egress": [{"to": [{"outside": {}}]}]  """;
        string[] internet = [PipelineLab.Internet4, PipelineLab.Internet6];
        await ApplyAsync(Spec);
        foreach (var address in internet)
            lab.Pod1A.Namespace.MustPing(address);
        string[] inside = [lab.Node2.Address, lab.Pod2A.V4, lab.Pod1B.V6, $"{lab.Node2.Identity(v6: true)}"];
        Assert.DoesNotContain(inside, address => lab.Pod1A.Namespace.Pings(address));

        _peers.SetNode("new", s_noLabels, [.. internet.Select(address => IpAddress.Parse(address))]);
        await ApplyAsync(Spec);

        lab.Pod1A.Namespace.MustPing(PipelineLab.OutsideAddress);
        Assert.DoesNotContain(internet, address => lab.Pod1A.Namespace.Pings(address));
    }

    [SkippableFact]
    public async Task An_exception_counts_only_for_its_own_rule()
    {
        await ApplyAsync($$"""  "ingress": [{"from": {{AllExcept(lab.Pod1B)}} }, {"from": {{AllExcept(lab.Pod2A)}}, "ports": [{"port": 8080}]}]  """);
        foreach (var v6 in s_families)
        {
            lab.Pod2A.Namespace.MustPing(lab.Pod1A.Address(v6));
            Assert.Equal($"1A {lab.Pod1B.Address(v6)}", await LabTraffic.AskAsync(lab.Pod1B.Namespace, lab.Pod1A.Address(v6), 8080));
            Assert.False(lab.Pod1B.Namespace.Pings(lab.Pod1A.Address(v6)));
        }

        await ApplyAsync($$"""  "isolate": [], "egress": [{"action": "Deny", "to": {{AllExcept(lab.Pod1B)}} }]  """);
        foreach (var v6 in s_families)
        {
            lab.Pod1A.Namespace.MustPing(lab.Pod1B.Address(v6));
            Assert.False(lab.Pod1A.Namespace.Pings(lab.Pod2A.Address(v6)));
        }

        static string AllExcept(PipelinePod pod) =>
            $$"""[{"ipBlock": {"cidr": "0.0.0.0/0", "except": ["{{pod.V4}}/32"]} }, {"ipBlock": {"cidr": "::/0", "except": ["{{pod.V6}}/128"]} }]""";
    }

    [SkippableFact]
    public async Task An_api_server_on_another_node_is_reached_and_reaches_a_webhook()
    {
        _peers.SetApiServers("kubernetes", [IpAddress.Parse(lab.Node2.Address)]);

        await ApplyAsync("""  "ingress": [{"from": [{"apiServer": {}}]}], "egress": [{"to": [{"apiServer": {}}]}]  """);

        lab.Pod1A.Namespace.MustPing(lab.Node2.Address);
        foreach (var v6 in s_families)
            Assert.Equal($"1A {lab.Node2.Identity(v6)}", await LabTraffic.AskAsync(lab.Node2.Namespace, lab.Pod1A.Address(v6), 8080));
        Assert.Equal($"1A {lab.Node2.Identity(v6: false)}", await LabTraffic.AskAsync(lab.Node2.Namespace, "10.96.0.1", 80));
        Assert.False(lab.Pod2A.Namespace.Pings(lab.Pod1A.V4));
        Assert.False(lab.Pod1A.Namespace.Pings(PipelineLab.OutsideAddress));
    }

    [SkippableFact]
    public async Task A_deny_rule_keeps_a_pod_from_its_own_node_but_not_the_node_from_the_pod()
    {
        await ApplyAsync("""  "ingress": [{"action": "Deny"}], "egress": [{"action": "Deny", "to": [{"nodeSelector": {}}]}]  """);

        foreach (var v6 in s_families)
        {
            lab.Node1.Namespace.MustPing(lab.Pod1A.Address(v6));
            Assert.False(lab.Pod1A.Namespace.Pings($"{lab.Node1.Identity(v6)}"));
        }
        Assert.False(lab.Pod1A.Namespace.Pings(lab.Node1.Address));
    }

    [SkippableFact]
    public async Task An_isolated_pod_reaches_its_own_node_only_by_a_rule()
    {
        string[] node = [lab.Node1.Address, .. s_families.Select(v6 => $"{lab.Node1.Identity(v6)}")];
        await ApplyAsync("""  "isolate": ["Egress"]  """);

        lab.Node1.Namespace.MustPing(lab.Pod1A.V4);
        Assert.DoesNotContain(node, address => lab.Pod1A.Namespace.Pings(address));

        await ApplyAsync("""  "egress": [{"to": [{"nodeSelector": {}}]}]  """);

        Assert.All(node, address => lab.Pod1A.Namespace.MustPing(address));
    }

    private static PeerNode PeerOf(PipelineNode node)
    {
        var podCidrs = node.Parameters.Gateway!.PodCidrs;
        return new PeerNode([IpAddress.Parse(node.Address)], [.. podCidrs.Select(cidr => cidr.At(2))], [.. podCidrs.Select(cidr => cidr.At(1))]);
    }

    /// <summary>Compiles the policy as an agent does, and installs its flows.</summary>
    private async Task ApplyAsync(string fields)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        var policy = PolicyReader.Read(new TrafficPolicyObject(new ObjectMeta("p", "default"), JsonElement.Parse($$"""{"podSelector": {}, {{fields}} }""")));
        Assert.Empty(policy.Problems);
        _policies.Set(policy);
        _policies.SetPod(new PodInfo("default", "1A", s_noLabels, lab.Pod1A.Endpoint.Addresses, []));
        _policies.SetNodes([PeerOf(lab.Node1), PeerOf(lab.Node2)], lab.Node1.Parameters.ClusterCidrs);
        foreach (var node in new[] { lab.Node1, lab.Node2 })
            _peers.SetNode(node.Address, s_noLabels, [IpAddress.Parse(node.Address)]);
        foreach (var selector in _policies.FollowedSelectors)
            _policies.SetMembers(selector, _peers.Members(selector));
        await _node.ApplyAsync(_policies.ChangeFrom(_node.State.Policies, "a policy"));
        // The datapath must not use the cached verdicts of earlier policies.
        lab.PurgeDatapaths();
    }
}
