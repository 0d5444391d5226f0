using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Fabric.Actors;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Fabric.Policy.Agent;
using static Fabric.Node.Tests.Pipeline.PolicyNode;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Real packets through policies, on one node and between two.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>
{
    private const ushort Port = 7070;

    private readonly PolicyNode _node = new(lab);

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_isolated_pod_is_reached_by_whom_a_policy_names_and_by_its_node(bool v6)
    {
        NeedsLab();
        var (address, service) = (lab.Pod1A.Address(v6), v6 ? "fd00:10:96::1" : "10.96.0.1");
        await _node.ApplyAsync(Isolated(Rule(1, "1B", 8080)), Members("1B", lab.Pod1B), Members("2A", lab.Pod2A));

        Assert.Equal($"1A {lab.Pod1B.Address(v6)}", await LabTraffic.AskAsync(lab.Pod1B.Namespace, address, 8080));
        Assert.Equal($"1A {lab.Pod1B.Address(v6)}", await LabTraffic.AskAsync(lab.Pod1B.Namespace, service, 80));
        Assert.Equal($"1A {lab.Node1.Identity(v6)}", await LabTraffic.AskAsync(lab.Node1.Namespace, address, 8080));
        // A pod can't keep itself away.
        Assert.Equal($"1A {lab.Node1.Identity(v6)}", await LabTraffic.AskAsync(lab.Pod1A.Namespace, service, 80));
        Assert.Null(await LabTraffic.AskAsync(lab.Pod2A.Namespace, address, 8080));
        Assert.True(Dropped(v6) > 0, "the pod's own flow counts what is dropped");

        await _node.ApplyAsync(Isolated(Rule(1, "2A", 8080)));
        Assert.Equal($"1A {lab.Pod2A.Address(v6)}", await LabTraffic.AskAsync(lab.Pod2A.Namespace, address, 8080));
        Assert.Null(await LabTraffic.AskAsync(lab.Pod1B.Namespace, service, 80));
        await _node.ApplyAsync(new PoliciesChanged("all are gone", [], [1], [], ["1B", "2A"], [], ["default/1A"]));
        Assert.Equal($"1A {lab.Pod1B.Address(v6)}", await LabTraffic.AskAsync(lab.Pod1B.Namespace, service, 80));
    }

    [SkippableTheory]
    [InlineData(PolicyDirection.Ingress, false, false)]
    [InlineData(PolicyDirection.Ingress, true, false)]
    [InlineData(PolicyDirection.Ingress, true, true)]
    [InlineData(PolicyDirection.Egress, false, false)]
    [InlineData(PolicyDirection.Egress, true, false)]
    public async Task Fragmented_datagrams_pass_only_to_the_port_of_a_rule(PolicyDirection direction, bool isNamed, bool isForAllPeers)
    {
        NeedsLab();
        var (port, isEgress) = (new PortRange(PortRange.Udp, Port), direction == PolicyDirection.Egress);
        var (client, server) = isEgress ? (lab.Pod1A, lab.Pod1B) : (lab.Pod1B, lab.Pod1A);
        // A named port's number comes with the pod that has it: the peer for egress, and the selected pod for ingress.
        var rule = PolicyStates.Rule(1, direction, isForAllPeers ? null : ["1B"], isNamed ? [] : [port]);
        var pod = new PodPolicies("default", "1A", null, false, !isEgress, isEgress, [new AppliedRule(1, isNamed && !isEgress ? port : null)]);
        await _node.ApplyAsync(new PoliciesChanged("a policy", [rule], [], [], [], [pod], []), Members("1B", lab.Pod1B, isNamed && isEgress ? port : null));
        using var allowed = LabTraffic.ServeDatagrams(server.Namespace, IPAddress.IPv6Any, Port, "allowed");
        using var denied = LabTraffic.ServeDatagrams(server.Namespace, IPAddress.IPv6Any, Port + 1, "denied");
        try
        {
            // The datapath must not use the cached verdicts of earlier policies.
            lab.Node1.Ovs.Appctl("revalidator/purge");
            foreach (var v6 in (bool[])[false, true])
                Assert.Equal($"allowed {client.Address(v6)}", await AskAsync(v6, Port));
            Assert.All(await Task.WhenAll(AskAsync(v6: false, Port + 1), AskAsync(v6: true, Port + 1)), Assert.Null);
        }
        finally
        {
            await _node.ApplyAsync(new PoliciesChanged("all are gone", [], [1], [], ["1B"], [], ["default/1A"]));
        }

        Task<string?> AskAsync(bool v6, int number) => LabTraffic.AskDatagramAsync(client.Namespace, server.Address(v6), number, bytes: 4000);
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Fragments_follow_the_first_one_through_a_Pass_rule(bool isNamed)
    {
        NeedsLab();
        const int Passed = Port + 10, Accepted = Port + 11, PassedAndDenied = Port + 12;
        PortRange[] passed = [new(PortRange.Udp, Passed), new(PortRange.Udp, PassedAndDenied)];
        ImmutableArray<PolicyRule> rules =
        [
            Admin(1, PolicyAction.Pass, isNamed ? [] : [.. passed]) with { HasNamedPorts = isNamed },
            Admin(2, PolicyAction.Accept, new PortRange(PortRange.Udp, Accepted)),
            Admin(3, PolicyAction.Deny),
            PolicyStates.Rule(4, PolicyDirection.Ingress, null, passed[0]),
        ];
        AppliedRule[] pass = isNamed ? [new(1, passed[0]), new(1, passed[1])] : [new(1)];
        var servers = new[] { Passed, Accepted, PassedAndDenied }
            .Select(port => LabTraffic.ServeDatagrams(lab.Pod1A.Namespace, IPAddress.IPv6Any, port, "1A")).ToList();
        try
        {
            await ApplyAsync(3, 4);
            await MustAnswerAsync(Passed);
            var fragments = ReceivedFragments();
            Assert.All(await Task.WhenAll(AskAsync(v6: false, PassedAndDenied), AskAsync(v6: true, PassedAndDenied)), Assert.Null);
            Assert.Equal(fragments, ReceivedFragments());

            // The next tier allows nothing, but these datagrams never reach it.
            await ApplyAsync(2, 3);
            await MustAnswerAsync(Accepted);
        }
        finally
        {
            servers.ForEach(server => server.Dispose());
            await _node.ApplyAsync(new PoliciesChanged("all are gone", [], [1, 2, 3, 4], [], [], [], ["default/1A"]));
        }

        async Task ApplyAsync(params uint[] others)
        {
            var pod = new PodPolicies("default", "1A", null, false, true, false, [.. pass, .. others.Select(id => new AppliedRule(id))]);
            await _node.ApplyAsync(new PoliciesChanged("a policy", rules, [], [], [], [pod], []));
            lab.PurgeDatapaths();
        }

        async Task MustAnswerAsync(int port)
        {
            foreach (var v6 in (bool[])[false, true])
                Assert.Equal($"1A {lab.Pod1B.Address(v6)}", await AskAsync(v6, port));
        }

        Task<string?> AskAsync(bool v6, int port) => LabTraffic.AskDatagramAsync(lab.Pod1B.Namespace, lab.Pod1A.Address(v6), port, bytes: 4000);

        string ReceivedFragments() => lab.Pod1A.Namespace.Run("nstat", "-asz", "IpReasmReqds", "Ip6ReasmReqds");

        static PolicyRule Admin(uint id, PolicyAction action, params ImmutableArray<PortRange> ports) =>
            PolicyStates.Rule(id, PolicyDirection.Ingress, null, ports) with { Tier = PolicyTier.Admin, Order = (int)id, Action = action };
    }

    [SkippableFact]
    public async Task A_revoked_policy_ends_the_connection_that_it_allowed_and_no_other()
    {
        NeedsLab();
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        await _node.ApplyAsync(Isolated(Rule(1, "1B", Port), Rule(2, "2A", Port)), Members("1B", lab.Pod1B), Members("2A", lab.Pod2A));
        using var listener = LabTraffic.Open(lab.Pod1A.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        listener.Bind(new IPEndPoint(IPAddress.Any, Port));
        listener.Listen();
        var (revoked, kept) = (await ConnectAsync(lab.Pod1B, listener, deadline.Token), await ConnectAsync(lab.Pod2A, listener, deadline.Token));
        await ExchangeAsync(revoked, deadline.Token);
        await ExchangeAsync(kept, deadline.Token);
        var before = Dropped(v6: false);

        await _node.ApplyAsync(Isolated(Rule(2, "2A", Port)) with { RemovedRules = [1] });
        var sent = 0;
        // The datapath renews its cached verdicts a moment after the flows have changed, so a first packet may still pass.
        do
            sent += await revoked.Client.SendAsync("again"u8.ToArray(), deadline.Token);
        while (Dropped(v6: false) == before);
        await ExchangeAsync(kept, deadline.Token);
        var passed = revoked.Server.Available;
        sent += await revoked.Client.SendAsync("again"u8.ToArray(), deadline.Token);
        await ExchangeAsync(kept, deadline.Token);
        Assert.Equal(passed, revoked.Server.Available);

        // The connection itself was not touched: allowed again, it goes on.
        await _node.ApplyAsync(Isolated(Rule(2, "2A", Port), Rule(3, "1B", Port)));
        var buffer = new byte[10];
        for (var received = 0; received < sent;)
            received += await revoked.Server.ReceiveAsync(buffer, deadline.Token);
        foreach (var socket in new[] { revoked.Client, revoked.Server, kept.Client, kept.Server })
            socket.Dispose();
        await _node.ApplyAsync(new PoliciesChanged("all are gone", [], [2, 3], [], ["1B", "2A"], [], ["default/1A"]));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_conntrack_is_lost_a_UDP_server_needs_its_client_or_an_egress_rule(bool v6)
    {
        NeedsLab();
        var serverEnd = new IPEndPoint(IPAddress.Parse(lab.Pod1A.Address(v6)), 7090);
        var family = serverEnd.AddressFamily;
        var isolated = Isolated(PolicyStates.Rule(1, PolicyDirection.Ingress, ["1B"], new PortRange(PortRange.Udp, 7090)));
        await _node.ApplyAsync(isolated with { Pods = [isolated.Pods[0] with { IsEgressIsolated = true }] }, Members("1B", lab.Pod1B));
        lab.PurgeDatapaths();
        using var server = LabTraffic.Open(lab.Pod1A.Namespace, family, SocketType.Dgram);
        using var client = LabTraffic.Open(lab.Pod1B.Namespace, family, SocketType.Dgram);
        server.Bind(serverEnd);
        client.Connect(serverEnd);
        Assert.True(Arrives(client, server, LabWait.DefaultDeadline));

        lab.Node1.Ovs.Appctl("dpctl/flush-conntrack");
        Assert.False(Arrives(server, client, TimeSpan.FromMilliseconds(300)));
        Assert.True(Arrives(client, server, LabWait.DefaultDeadline));
        Assert.True(Arrives(server, client, LabWait.DefaultDeadline));

        // As in gossip protocols, a listening port may begin a flow, and gets its replies without an ingress rule.
        await _node.ApplyAsync(Isolated() with { RemovedRules = [1] });
        lab.PurgeDatapaths();
        lab.Node1.Ovs.Appctl("dpctl/flush-conntrack");
        Assert.True(Arrives(server, client, LabWait.DefaultDeadline));
        Assert.True(Arrives(client, server, LabWait.DefaultDeadline));
        await _node.ApplyAsync(new PoliciesChanged("all are gone", [], [], [], ["1B"], [], ["default/1A"]));

        static bool Arrives(Socket from, Socket to, TimeSpan timeout)
        {
            from.SendTo(new byte[1], to.LocalEndPoint!);
            return to.Poll(timeout, SelectMode.SelectRead) && to.Receive(new byte[1]) == 1;
        }
    }

    [SkippableFact]
    public async Task A_flood_of_forbidden_packets_is_logged_by_a_few_of_them_and_holds_up_nothing()
    {
        NeedsLab();
        const int Flood = 3000;
        _node.Plan.HasMeters = true;
        var isolated = Isolated(Rule(1, "1B", 8080));
        await _node.ApplyAsync(isolated with { Pods = [isolated.Pods[0] with { LogsDrops = true }] }, Members("1B", lab.Pod1B));
        var (lines, copies) = (new List<string>(), 0);
        await using var loop = new EventLoop("drops", e => lines.Add($"{e}"));
        var drops = await loop.RunAsync(() => Task.FromResult(
            new DropLog(() => _node.State, TimeProvider.System, new ListLogger<DropLog>(lines))));
        await using var connection = await lab.Node1.ConnectAsync();
        await connection.SetMeterAsync(PolicyFlows.DropMeter);
        Assert.Equal([PolicyFlows.DropMeter], await connection.DumpMetersAsync());
        await connection.ReceivePacketsAsync(packet =>
        {
            Interlocked.Increment(ref copies);
            drops.Enqueue(packet);
        });
        lab.Node1.Ovs.Appctl("revalidator/purge");

        var pod = new PodDirection("default/1A", PolicyDirection.Ingress);
        using (var socket = LabTraffic.Open(lab.Pod1B.Namespace, AddressFamily.InterNetwork, SocketType.Dgram))
        {
            var target = new IPEndPoint(IPAddress.Parse(lab.Pod1A.V4), Port);
            // The datapath's own socket loses some of a burst before any flow sees them.
            while ((await _node.CountAsync()).Pods.GetValueOrDefault(pod).Packets < Flood)
            {
                for (var i = 0; i < 500; i++)
                    socket.SendTo(new byte[100], target);
                lab.Node1.Ovs.Appctl("revalidator/purge");
            }
        }
        Assert.Equal($"1A {lab.Pod1B.V4}", await LabTraffic.AskAsync(lab.Pod1B.Namespace, lab.Pod1A.V4, 8080));
        await LabWait.UntilAsync(() => Task.FromResult(lines.Count > 0), "one is named");
        // The meter lets 56 of them through at once, and 28 a second.
        Assert.InRange(copies, 1, Flood / 3);
        Assert.Equal($"dropped udp/{Port} from {lab.Pod1B.V4} to pod default/1A, ingress: no rule of NetworkPolicy default/db allows it", Assert.Single(lines));
        await _node.ApplyAsync(new PoliciesChanged("all are gone", [], [1], [], ["1B"], [], ["default/1A"]));
        await connection.DeleteMeterAsync(Meter.Controller);
        Assert.Empty(await connection.DumpMetersAsync());
    }

    private static void NeedsLab() => Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);

    /// <summary>How many packets the isolated pod's own flow has dropped.</summary>
    private long Dropped(bool v6)
    {
        var address = v6 ? $"ct_ipv6_dst={lab.Pod1A.V6}" : $"ct_nw_dst={lab.Pod1A.V4}";
        var line = lab.Node1.Ovs.Ofctl("-O", "OpenFlow15", "dump-flows", PipelineNode.Bridge, "table=130").Split('\n')
            .Single(l => l.Contains(address + ",", StringComparison.Ordinal));
        var at = line.IndexOf("n_packets=", StringComparison.Ordinal) + "n_packets=".Length;
        return long.Parse(line.AsSpan(at, line.IndexOf(',', at) - at), NumberStyles.None, CultureInfo.InvariantCulture);
    }

    private async Task<(Socket Client, Socket Server)> ConnectAsync(PipelinePod from, Socket listener, CancellationToken cancellationToken)
    {
        var client = LabTraffic.Open(from.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        await client.ConnectAsync(IPAddress.Parse(lab.Pod1A.V4), Port, cancellationToken);
        return (client, await listener.AcceptAsync(cancellationToken));
    }

    private static async Task ExchangeAsync((Socket Client, Socket Server) connection, CancellationToken cancellationToken)
    {
        var buffer = new byte[10];
        await connection.Client.SendAsync("ask"u8.ToArray(), cancellationToken);
        Assert.Equal(3, await connection.Server.ReceiveAsync(buffer, cancellationToken));
        await connection.Server.SendAsync("told"u8.ToArray(), cancellationToken);
        Assert.Equal(4, await connection.Client.ReceiveAsync(buffer, cancellationToken));
    }
}
