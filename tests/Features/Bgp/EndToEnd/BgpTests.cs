using Fabric.Bgp.Agent;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Routing;
using static Fabric.EndToEnd.BgpLab;
using static Fabric.EndToEnd.RackLab;

namespace Fabric.EndToEnd;

/// <summary>From the objects to the routers' tables, and to the packets of a client behind them.</summary>
[Trait("Feature", "bgp")]
public sealed class BgpTests(BgpLab lab) : IClassFixture<BgpLab>
{
    private static readonly bool[] s_families = [false, true];

    private LabBird Router => lab.Routers[0];

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task The_routers_carry_the_pods_packets_between_racks() => lab.TestAsync(async () =>
    {
        await AwaitPathAsync(lab.First, lab.Third, PathKind.Direct);
        await AwaitPathAsync(lab.Third, lab.First, PathKind.Direct);
        using var dropped = lab.Drop(lab.Third, "udp dport 4789");
        foreach (var isV6 in s_families)
        {
            var path = Router.Paths(PodCidrOf(lab.Third, isV6))[isV6 ? "spine_6" : "spine_4"];
            Assert.Contains("BGP.as_path: 64513 4200000002\n", path, StringComparison.Ordinal);
            Assert.Contains("BGP.community: (65000,7)\n", path, StringComparison.Ordinal);
            lab.Pods[0].MustPing(AddressOf(lab.Pods[2], isV6), packetBytes: 1500);
            Assert.Equal($"pod3 {(isV6 ? Client6 : Client4)}", await LabTraffic.AskAsync(lab.Client, AddressOf(lab.Pods[2], isV6), ServerPort));
        }
    });

    [SkippableFact]
    [Trait("Shard", "native")]
    [Trait("Tier", "release")]
    public Task A_LoadBalancer_IP_is_advertised_by_the_nodes_that_can_serve_it() => lab.TestAsync(async () =>
    {
        await PutBalancerAsync(21, "Cluster", lab.Pods[2]);
        AwaitAdvertisers(21, lab.Nodes);
        var starts = Starts();
        foreach (var isV6 in s_families)
        {
            Assert.Equal(2, lab.Racks[0].Namespace.Ip(isV6 ? "-6" : "-4", "route", "show", PrefixOf(21, isV6)).Split("nexthop").Length - 1);
            await AwaitServersAsync(21, isV6, answer => answer[..4], "pod3");
            await LabWait.UntilAsync(async () => await LabTraffic.AskDatagramAsync(lab.Client, IpOf(21, isV6), 80) is not null, "UDP passes", Long);
        }

        await PutBalancerAsync(21, "Local", lab.Pods[0], lab.Pods[1]);
        AwaitAdvertisers(21, [lab.First, lab.Second]);
        await AwaitServersAsync(21, isV6: false, answer => answer, $"pod1 {Client4}", $"pod2 {Client4}");
        await AwaitServersAsync(21, isV6: true, answer => answer, $"pod1 {Client6}", $"pod2 {Client6}");

        var then = $"{TimeProvider.System.GetUtcNow():O}";
        await PutBalancerAsync(21, "Local", lab.Pods[1]);
        AwaitAdvertisers(21, [lab.Second]);
        Assert.Equal(starts, Starts());
        await AwaitOutputAsync(lab.First, "Service default/lb21 has no ready endpoint on this node", "why", IpOf(21, isV6: false));
        await AwaitOutputAsync(lab.Second, "advertises 192.0.2.21/32 to rack0-v4 (10.90.0.254, AS 64512) (communities 65000:7): the LoadBalancerIP of "
            + "Service default/lb21, selected by BGPAdvertisement all", "why", IpOf(21, isV6: false));
        Assert.DoesNotContain("192.0.2.21/32", (await FabricTool.RunAsync(lab.First, "bgp")).Stdout, StringComparison.Ordinal);
        Assert.Contains("192.0.2.21/32", (await FabricTool.RunAsync(lab.First, "bgp", "--at", then)).Stdout, StringComparison.Ordinal);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task An_egress_IP_is_advertised_by_its_node_alone() => lab.TestAsync(async () =>
    {
        using var server = LabTraffic.Serve(lab.Client, ServerPort, "client");
        lab.Server.Apply("""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: EgressAddress
            metadata: {name: all}
            spec: {namespaceSelector: {}, addresses: [192.0.2.99, '2001:db8:7::99']}
            """);
        try
        {
            foreach (var pod in lab.Pods)
            {
                await AwaitAnswerAsync(pod.Namespace, Client4, ServerPort, "client 192.0.2.99");
                await AwaitAnswerAsync(pod.Namespace, Client6, ServerPort, "client 2001:db8:7::99");
            }
            Assert.Single(Router.Paths(PrefixOf(99, isV6: false)));
        }
        finally
        {
            lab.Server.Delete("egressaddresses", "all");
        }
        AwaitAdvertisers(99, []);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_restart_of_the_agent_withdraws_nothing() => lab.TestAsync(async () =>
    {
        await PutBalancerAsync(22, "Cluster", lab.Pods[0]);
        AwaitAdvertisers(22, lab.Nodes);
        var before = (Starts(), Withdrawals());

        lab.First.Agent!.Kill();
        await lab.First.StartAsync();
        Assert.Equal(0, lab.First.Agent.Terminate());
        await lab.First.StartAsync();
        // This route shows that the new agent has configured FRR.
        await PutBalancerAsync(23, "Cluster", lab.Pods[0]);
        AwaitAdvertisers(23, lab.Nodes);

        Assert.Equal(before, (Starts(), Withdrawals()));

        int Withdrawals() => s_families.Sum(isV6 => Router.Withdrawals(SessionOf(lab.First, isV6)));
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_graceful_restart_of_FRR_loses_no_packet_and_needs_no_agent() => lab.TestAsync(async () =>
    {
        await AwaitPathAsync(lab.Third, lab.First, PathKind.Direct);
        var (router, speaker) = (lab.Routers[1], lab.SpeakerOf(lab.Third));
        var withdrawals = s_families.Sum(isV6 => Router.Withdrawals(isV6 ? "spine_6" : "spine_4"));
        using RunningPing v4 = RunningPing.Start(lab.Client, lab.Pods[2].Address, "0.1"), v6 = RunningPing.Start(lab.Client, lab.Pods[2].AddressV6, "0.1");

        speaker.Stop();
        await AwaitOutputAsync(lab.Third, "FRR does not answer", "status");
        lab.Third.Agent!.Kill();
        speaker.Start();
        LabWait.Until(() => s_families.All(isV6 => router.Control($"show protocols all {SessionOf(lab.Third, isV6)}") is var state
            && state.Contains("Established", StringComparison.Ordinal) && !state.Contains("graceful restart active", StringComparison.Ordinal)), "FRR is back", Long);

        await v4.MustHaveLostNothingAsync();
        await v6.MustHaveLostNothingAsync();
        Assert.Equal(withdrawals, s_families.Sum(isV6 => Router.Withdrawals(isV6 ? "spine_6" : "spine_4")));
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_drained_node_withdraws_virtual_IPs_and_loses_no_new_connection() => lab.TestAsync(async () =>
    {
        await PutBalancerAsync(24, "Cluster", lab.Pods[2]);
        AwaitAdvertisers(24, lab.Nodes);
        await AwaitServersAsync(24, isV6: false, answer => answer, $"pod3 {Client4}");
        try
        {
            var drain = Task.Run(async () =>
            {
                (await FabricTool.RunAsync(lab.First, "node", "drain", "node1")).MustEndWith(0);
                AwaitAdvertisers(24, [lab.Second, lab.Third]);
            });
            // The router's change of its next hops may break the one connection that is under way.
            var failed = 0;
            while (!drain.IsCompleted)
                failed += await LabTraffic.AskAsync(lab.Client, IpOf(24, isV6: false), 80, within: TimeSpan.FromSeconds(10)) is null ? 1 : 0;
            await drain;
            Assert.InRange(failed, 0, 1);
            Assert.Contains("node1_4", Router.Paths(PodCidrOf(lab.First, isV6: false)).Keys);
        }
        finally
        {
            (await FabricTool.RunAsync(lab.First, "node", "undrain", "node1")).MustEndWith(0);
        }
        AwaitAdvertisers(24, lab.Nodes);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task BFD_takes_a_dead_node_out_of_the_routes() => lab.TestAsync(async () =>
    {
        await PutBalancerAsync(25, "Cluster", lab.Pods[0]);
        AwaitAdvertisers(25, lab.Nodes);
        await LabWait.UntilAsync(async () => (await FabricTool.RunAsync(lab.Second, "bgp", "--output", "json")).Json["sessions"]!.AsArray()
            .Count(session => $"{session!["bfd"]}" == "up") == 2, "BFD is up", Long);

        using (lab.Drop(lab.Second, "meta length > 0"))
        {
            AwaitAdvertisers(25, [lab.First, lab.Third]);
            foreach (var isV6 in s_families)
            {
                Assert.Contains("BFD session down", Router.Control($"show protocols {SessionOf(lab.Second, isV6)}"), StringComparison.Ordinal);
                await AwaitServersAsync(25, isV6, answer => answer[..4], "pod1");
            }
        }
        AwaitAdvertisers(25, lab.Nodes);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_node_without_Open_vSwitch_withdraws_its_routes_also_without_an_agent() => lab.TestAsync(async () =>
    {
        Skip.IfNot(lab.Underlay.Datapath.IsKernel, "with the userspace datapath, the session itself crosses Open vSwitch");
        await PutBalancerAsync(26, "Cluster", lab.Pods[0]);
        AwaitAdvertisers(26, lab.Nodes);

        lab.Second.Ovs.KillVswitchd();
        AwaitAdvertisers(26, [lab.First, lab.Third]);
        lab.Second.Ovs.StartVswitchd();
        AwaitAdvertisers(26, lab.Nodes);

        lab.Second.Agent!.Kill();
        lab.Second.Ovs.KillVswitchd();
        AwaitAdvertisers(26, [lab.First, lab.Third]);
        lab.Second.Ovs.StartVswitchd();
        await lab.Second.StartAsync();
        AwaitAdvertisers(26, lab.Nodes);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task An_invalid_object_costs_only_itself_and_its_status_names_the_field() => lab.TestAsync(async () =>
    {
        await PutBalancerAsync(27, "Cluster", lab.Pods[0]);
        AwaitAdvertisers(27, lab.Nodes);
        var starts = Starts();

        PutOther("\"1:1\\nno router bgp\"");
        try
        {
            await AwaitReadyAsync("False", "spec.communities[0] must be A:B");
            PutOther("'4200000000:1:2'");
            await AwaitReadyAsync("True", "");
            LabWait.Until(() => Router.Paths(PrefixOf(27, isV6: false))["node1_4"].Contains("(4200000000, 1, 2)", StringComparison.Ordinal),
                "the route has the community", Long);
        }
        finally
        {
            await lab.Api.DeleteAsync(BgpAdvertisementObject.Resource, null, "other", null, default);
        }

        Assert.Equal(starts, Starts());

        void PutOther(string community) => lab.Server.Apply($$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: BGPAdvertisement
            metadata: {name: other}
            spec: {advertise: [LoadBalancerIP], communities: [{{community}}]}
            """);

        Task AwaitReadyAsync(string status, string message) => LabWait.UntilAsync(async () =>
            (await lab.Api.GetAsync(BgpAdvertisementObject.Resource, null, "other", default)).Status?.Conditions is [var ready]
            && ready.Status == status && ready.Message!.StartsWith(message, StringComparison.Ordinal), $"Ready is {status}", Long);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_session_that_is_down_has_the_same_reason_with_each_version_of_FRR_and_its_log_has_no_errors() => lab.TestAsync(async () =>
    {
        try
        {
            // The first is in the node's subnet. The second is behind its default route, and the third too, without multihop.
            foreach (var (address, hops, reason) in new[]
            {
                ("10.90.0.77", 0, "the router does not answer"), ("10.90.8.77", 3, "the router does not answer"), ("10.90.8.78", 0, "this node has no route"),
            })
            {
                lab.Server.Apply($$"""
                    apiVersion: fabric.cni.dev/v1alpha1
                    kind: BGPPeer
                    metadata: {name: silent}
                    spec: {nodeSelector: {matchLabels: {rack: r0} }, address: {{address}}, peerASN: 64999, localASN: 65001,
                      {{(hops > 0 ? $"ebgpMultihop: {hops}" : "")}} }
                    """);
                await LabWait.UntilAsync(async () => (await FabricTool.RunAsync(lab.First, "status")).Stdout.Split('\n').Any(
                    line => line.Contains(address, StringComparison.Ordinal) && line.Contains(reason, StringComparison.Ordinal)), $"{address}: {reason}", Long);
            }
        }
        finally
        {
            await lab.Api.DeleteAsync(BgpPeerObject.Resource, null, "silent", null, default);
        }
        Assert.DoesNotMatch("ERROR|No such command|can't send message", lab.SpeakerOf(lab.First).Log);
    });

    private static string IpOf(int number, bool isV6) => isV6 ? $"2001:db8:7::{number}" : $"192.0.2.{number}";

    private static string PrefixOf(int number, bool isV6) => $"{IpOf(number, isV6)}/{(isV6 ? 128 : 32)}";

    /// <summary>With that capability, even an empty one, BIRD keeps a dead node's routes for two minutes.</summary>
    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_peer_without_graceful_restart_is_not_offered_it() => lab.TestAsync(async () =>
    {
        await AwaitPathAsync(lab.Third, lab.First, PathKind.Direct);

        Assert.DoesNotMatch("(?i)graceful restart", OfferedBy(lab.First, rack: 0));
        Assert.Contains("Graceful restart", OfferedBy(lab.Third, rack: 1), StringComparison.Ordinal);

        string OfferedBy(EndToEndNode node, int rack) =>
            lab.Routers[rack].Control($"show protocols all {SessionOf(node, isV6: false)}").Split("Neighbor capabilities")[1].Split("Session:")[0];
    });

    private static Task AwaitOutputAsync(EndToEndNode node, string text, params string[] command) => LabWait.UntilAsync(
        async () => (await FabricTool.RunAsync(node, command)).Stdout.Contains(text, StringComparison.Ordinal), $"fabric {command[0]} says: {text}", Long);

    private int Starts() => lab.Nodes.Sum(node => s_families.Sum(isV6 => lab.Routers[RackOf(node)].Starts(SessionOf(node, isV6))));

    private async Task PutBalancerAsync(int number, string policy, params Pod[] endpoints)
    {
        lab.PutService($"lb{number}", number, $"type: LoadBalancer, externalTrafficPolicy: {policy}", $"{IpOf(number, isV6: false)},{IpOf(number, isV6: true)}", endpoints);
        await LabWait.UntilAsync(async () => (await lab.Api.GetAsync(ServiceObject.Resource, "default", $"lb{number}", default)).Status?.LoadBalancer?.Ingress is [_, _],
            "the Service has its addresses", Long);
    }

    private void AwaitAdvertisers(int number, IReadOnlyList<EndToEndNode> nodes)
    {
        foreach (var (isV6, rack) in s_families.SelectMany(_ => (int[])[0, 1], (isV6, rack) => (isV6, rack)))
        {
            string[] wanted = [.. nodes.Where(node => RackOf(node) == rack).Select(node => SessionOf(node, isV6))];
            LabWait.Until(() => lab.Routers[rack].Paths(PrefixOf(number, isV6)).Keys.Where(name => name.StartsWith("node", StringComparison.Ordinal)).ToHashSet()
                .SetEquals(wanted), $"router {rack} has {PrefixOf(number, isV6)} from [{string.Join(", ", wanted)}]", Long);
        }
    }

    /// <summary>Waits until 32 connections in a row succeed, and get exactly these answers.</summary>
    private Task AwaitServersAsync(int number, bool isV6, Func<string, string> select, params string[] answers) => LabWait.UntilAsync(async () =>
    {
        var seen = new HashSet<string>();
        for (var i = 0; i < 32; i++)
        {
            if (await LabTraffic.AskAsync(lab.Client, IpOf(number, isV6), 80) is not { Length: > 0 } answer)
                return false;
            seen.Add(select(answer));
        }
        return seen.SetEquals(answers);
    }, $"{IpOf(number, isV6)} answers {string.Join(" and ", answers)}", Long);
}
