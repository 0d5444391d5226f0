using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Scratch;
using Fabric.Ovs.Tracing;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Fabric.TestSetup;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Packets meet the fate that the policies say, whatever the rules.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyVerdictTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    [Trait("Tier", "release")]
    public void Every_packet_of_a_connection_is_judged_as_the_policies_say(int seed)
    {
        var (random, state, plan) = (new RandomPolicies(seed), RandomPolicies.Start, AgentTestOptions.NewFlowPlan());
        var (allowed, forbidden) = (0, 0);
        for (var step = 0; step < 60; step++)
        {
            state = random.Change(state);
            var (tables, judge) = (TablesOf(plan, state), new PolicyEvaluator(state));
            for (var i = 0; i < 60; i++)
            {
                var connection = random.Connection();
                var expected = judge.Allows(connection);
                foreach (var (packet, known) in PacketsOf(connection))
                {
                    var trace = PacketTrace.Run(tables, packet, new TraceOptions { Connections = [known] });
                    if (expected != trace.Verdict is TraceVerdict.Sent)
                        Assert.Fail($"seed {seed}, step {step}: {connection} is {(expected ? "allowed" : "forbidden")}, but {known.State} is\n{trace}");
                    if (i % 4 == 0 && Undefined(tables, trace) is { } several)
                        Assert.Fail($"seed {seed}, step {step}: {connection} meets conjunctions {several} at once in\n{trace}");
                    if (expected && CountedOtherwise(state, connection, trace) is { } wrong)
                        Assert.Fail($"seed {seed}, step {step}: {connection} is counted for {wrong} in\n{trace}");
                }
                _ = expected ? allowed++ : forbidden++;
            }
        }
        Assert.True(allowed > 500 && forbidden > 500, $"{allowed} allowed, {forbidden} forbidden");
    }

    /// <summary>Conjunctions of one priority of which a packet meets more than one: Open vSwitch leaves open which of them it finds.</summary>
    private static string? Undefined(FlowTables tables, PacketTrace trace)
    {
        foreach (var step in trace.Steps)
        {
            var met = tables.All.Where(f => f.Table == step.Table && f.Match.Fields.All(m => (step.Before[m.Field] & m.Mask) == m.Value))
                .SelectMany(f => f.Actions.OfType<ConjunctionAction>().Select(c => (f.Priority, Part: c))).GroupBy(c => (c.Priority, c.Part.Id))
                .Where(c => c.Select(part => part.Part.Clause).Distinct().Count() == c.First().Part.Clauses);
            if (met.GroupBy(c => c.Key.Priority).FirstOrDefault(same => same.Count() > 1) is { } several)
                return string.Join(", ", several.Select(c => c.Key.Id));
        }
        return null;
    }

    /// <summary>Null if the rules whose numbers the packet got are those that explain it.</summary>
    private static string? CountedOtherwise(NodeState state, ConnectionTuple connection, PacketTrace trace)
    {
        var asked = new Messages.ConnectionTuple(connection.From, connection.To, connection.Protocol, connection.Port);
        var node = state.Bridge.Configured!.PodCidrs.Select(GatewayEndpoint.HostSourceOf).ToArray();
        foreach (var (direction, own, other, field) in new[]
        {
            (PolicyDirection.Egress, connection.From, connection.To, RegisterLayout.EgressRule.Field),
            (PolicyDirection.Ingress, connection.To, connection.From, RegisterLayout.IngressRule.Field),
        })
        {
            var port = state.Ports.Values.FirstOrDefault(p => p.Request!.Virtual?.Network == connection.Network && p.Addresses.Any(a => a.Address == own));
            // The node's connections to its pods pass without a rule.
            if (port?.Request!.Pod is not { } pod || connection.Network is null && direction == PolicyDirection.Ingress && node.Contains(other)
                || state.Policies.Pods.GetValueOrDefault(PodPolicies.KeyOf(pod.Namespace, pod.Name, connection.Network)) is not { } policies)
                continue;
            var rule = new Fabric.Policy.PolicyEvaluator(state.Policies).Evaluate(policies, direction, asked)
                is { Outcome: Fabric.Policy.PolicyOutcome.Accepted } ruling
                ? ruling.Rule!.Id : 0;
            var counted = (uint)trace.Steps[^1].Before[field];
            if (counted != rule)
                return $"{direction} {counted} instead of {rule}";
        }
        return null;
    }

    [SkippableFact]
    public async Task Open_vSwitch_judges_the_same()
    {
        Skip.If(!File.Exists("/usr/sbin/ovs-vswitchd"), "needs Open vSwitch");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await using var scratch = await ScratchSwitch.StartAsync(
            Directory.CreateTempSubdirectory("fab-t-pol-").FullName, TimeProvider.System, deadline.Token);
        var (random, state, plan) = (new RandomPolicies(11), RandomPolicies.Start, AgentTestOptions.NewFlowPlan());
        var (allowed, forbidden) = (0, 0);
        for (var step = 0; step < 40; step++)
        {
            state = random.Change(state);
            if (step % 4 != 3)
                continue;
            var judge = new PolicyEvaluator(state);
            await scratch.AddBridgeAsync($"br{step}", [new PortSpec($"out{step}") { OfPortRequest = 9 }], TablesOf(plan, state).All, deadline.Token);
            for (var i = 0; i < 40; i++)
            {
                var connection = random.Connection();
                var expected = judge.Allows(connection);
                foreach (var (packet, known) in PacketsOf(connection))
                {
                    var trace = await scratch.TraceAsync($"br{step}", packet, [known], deadline.Token);
                    if (expected != trace.Verdict is TraceVerdict.Sent)
                        Assert.Fail($"step {step}: {connection} is {(expected ? "allowed" : "forbidden")}, but {known.State} is\n{trace}");
                }
                _ = expected ? allowed++ : forbidden++;
            }
        }
        Assert.True(allowed > 20 && forbidden > 20, $"{allowed} allowed, {forbidden} forbidden");
    }

    [SkippableFact]
    public async Task Open_vSwitch_takes_ten_thousand_flows_of_policies_in_one_bundle()
    {
        Skip.If(!File.Exists("/usr/sbin/ovs-vswitchd"), "needs Open vSwitch");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var scratch = await ScratchSwitch.StartAsync(
            Directory.CreateTempSubdirectory("fab-t-pol-").FullName, TimeProvider.System, deadline.Token);
        var rules = Enumerable.Range(1, RulePosition.RulesPerPriority - 1)
            .Select(id => PolicyStates.Rule((uint)id, PolicyDirection.Ingress, [id == 1 ? "many" : "few"], new PortRange(PortRange.Tcp, 80))).ToArray();
        var state = RandomPolicies.Start.WithPod("db", 20, [IpAddress.Parse("10.244.1.20")]).With(new PoliciesChanged("a", [.. rules], [],
            [new PeerSetChanged("many", [.. Enumerable.Range(0, 10_000).Select(PeerAt)], []), new PeerSetChanged("few", [PeerAt(7)], [])], [],
            [new PodPolicies("default", "db", null, false, true, true, [.. rules.Select(r => new AppliedRule(r.Id))])], []));
        var flows = AgentTestOptions.NewFlowPlan().Compute(state).Values.SelectMany(f => f).Select(f => f.Flow).ToArray();
        Assert.Equal(255, flows.Max(f => f.Actions.OfType<ConjunctionAction>().Count()));

        await scratch.AddBridgeAsync("br-many", [], flows, deadline.Token);

        await using var connection = await OpenFlowConnection.ConnectAsync($"unix:{scratch.Folder}/br-many.mgmt", TimeProvider.System);
        var read = await connection.DumpFlowsAsync();
        Assert.True(read.Count > 10_000, $"only {read.Count} flows");
        Assert.Equal(flows.ToHashSet(), read.ToHashSet());

        static PolicyPeer PeerAt(int number) => new(new Cidr(IpAddress.Parse("10.245.0.0").Plus((UInt128)number), 32));
    }

    /// <summary>The policies' tables, with nothing before, between and behind them: a port of its own leads into each network.</summary>
    private static FlowTables TablesOf(FlowPlan plan, NodeState state)
    {
        var policies = plan.Compute(state).Values.SelectMany(f => f).Select(f => f.Flow).Where(f =>
            (PipelineTable)f.Table is PipelineTable.EgressAdmin or PipelineTable.EgressPolicy or PipelineTable.EgressDefault
                or PipelineTable.IngressAdmin or PipelineTable.IngressPolicy or PipelineTable.IngressDefault or PolicyLayout.ExceptionTable);
        string[] around =
        [
            "in_port=1,ip actions=set_field:7000->reg2,ct(table=85,zone=5)", "in_port=1,ipv6 actions=set_field:7000->reg2,ct(table=85,zone=5)",
            "in_port=2,ip actions=set_field:4096->reg2,ct(table=85,zone=6)", "in_port=2,ipv6 actions=set_field:4096->reg2,ct(table=85,zone=6)",
            "table=110 actions=goto_table:115", "table=140 actions=output:9",
        ];
        return FlowTables.Of(policies.Concat(around.Select(Flow.Parse)));
    }

    /// <summary>The first packet, a later one, the answer, and an error about a packet of the connection.</summary>
    private static IEnumerable<(Packet Packet, ConnectionState Known)> PacketsOf(ConnectionTuple connection)
    {
        var first = PacketOf(connection);
        var answer = PacketOf(connection with { From = connection.To, To = connection.From });
        var error = Packet.From((connection.From.IsV6 ? Match.Any.Icmp6().IcmpV6Type(1) : Match.Any.Icmp().IcmpType(3)).InPort((uint)first[OxmField.InPort]))
            .With(connection.From.IsV6 ? OxmField.Ipv6Src : OxmField.IpSrc, connection.To.Bits)
            .With(connection.From.IsV6 ? OxmField.Ipv6Dst : OxmField.IpDst, connection.From.Bits);
        yield return (first, ConnectionState.New);
        yield return (first, ConnectionState.Established);
        yield return (answer, ConnectionState.Reply with { First = first });
        yield return (error, new ConnectionState(CtStates.Rel | CtStates.Rpl) { First = first });
    }

    private static Packet PacketOf(ConnectionTuple connection)
    {
        var v6 = connection.From.IsV6;
        var packet = Packet.From((v6 ? Match.Any.Ipv6() : Match.Any.Ip()).InPort(connection.Network is null ? 1u : 2u).NwProto(connection.Protocol))
            .With(v6 ? OxmField.Ipv6Src : OxmField.IpSrc, connection.From.Bits).With(v6 ? OxmField.Ipv6Dst : OxmField.IpDst, connection.To.Bits);
        return connection.Protocol switch
        {
            6 => packet.With(OxmField.TcpDst, connection.Port).With(OxmField.TcpFlags, 2),
            17 => packet.With(OxmField.UdpDst, connection.Port),
            132 => packet.With(OxmField.SctpDst, connection.Port),
            1 => packet.With(OxmField.IcmpType, 8),
            _ => packet.With(OxmField.Icmpv6Type, 128),
        };
    }
}
