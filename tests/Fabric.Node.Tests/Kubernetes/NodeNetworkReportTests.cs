using System.Collections.Immutable;
using System.Net;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Cluster;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.History;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Ovs.Unixctl;
using Fabric.Remoting;

namespace Fabric.Node.Tests.Kubernetes;

/// <summary>What a NodeNetwork says for a given state of the node.</summary>
public sealed class NodeNetworkReportTests
{
    private static readonly DateTimeOffset Start = new(2026, 3, 4, 5, 6, 7, 890, TimeSpan.Zero);

    private readonly NodeParameters _node = SampleOptions.Parameters("node-a");

    [Fact]
    public void Peers_are_counted_by_state_and_the_failing_ones_named()
    {
        var status = Report(Facts(
            Member("node-a", MemberState.Up), Member("node-b", MemberState.Up), Member("node-c", MemberState.Unreachable),
            Member("node-d", MemberState.Down), Member("node-e", MemberState.Leaving),
            Member("node-x", MemberState.Removed) with { IsFormer = true }) with
        {
            Paths = ImmutableSortedDictionary<NodeName, BfdStatus>.Empty.Add(
                new NodeName("node-b"), new BfdStatus(new NodeName("node-b"), "down", "Control Detection Time Expired")),
        });
        Assert.Equal(new PeerCounts(Up: 1, Leaving: 1, Joining: 0, Unreachable: 1, Down: 1, Failing: 3), status.Peers);
        Assert.Equal(["node-b: the path is down: Control Detection Time Expired", "node-c: unreachable: reason", "node-d: down: reason"],
            status.FailingPeers.Select(p => $"{p.Node}: {p.Reason}"));
    }

    [Fact]
    public void At_most_twenty_failing_peers_are_named_and_all_counted()
    {
        var status = Report(Facts([.. Enumerable.Range(0, 30).Select(i => Member($"peer-{i:00}", MemberState.Unreachable))]));
        Assert.Equal((30, 20), (status.Peers.Failing, status.FailingPeers.Length));
    }

    [Fact]
    public void An_unchanged_condition_keeps_its_time_and_is_not_reported_again()
    {
        var first = Report(Facts());
        var later = Facts() with { At = Start.AddMinutes(5) };
        var second = NodeNetworkReport.Of(later, _node, first);
        Assert.True(NodeNetworkReport.AreEquivalent(first, second));
        var third = NodeNetworkReport.Of(later with { Readiness = new Readiness(50, "the gateway device: gone") }, _node, second);
        Assert.False(NodeNetworkReport.AreEquivalent(second, third));
        var ready = third.Conditions.Single(c => c.Type == "Ready");
        Assert.Equal(("False", "the gateway device: gone", Start.AddMinutes(5).AddMilliseconds(-890)),
            (ready.Status, ready.Message, ready.LastTransitionTime!.Value));
        Assert.Equal(first.Conditions.Single(c => c.Type == "ClusterStore"), third.Conditions.Single(c => c.Type == "ClusterStore"));
    }

    [Fact]
    public void A_store_that_does_not_answer_is_a_condition_of_its_own()
    {
        var facts = Facts();
        var status = Report(facts with
        {
            Cluster = facts.Cluster! with { Reachable = false, Conditions = ["the cluster store: journals are of another version"] },
        });
        Assert.Equal(("True", "False"), (status.Conditions[0].Status, status.Conditions[1].Status));
        Assert.Equal(("Unreachable", "the cluster store: journals are of another version"), (status.Conditions[1].Reason, status.Conditions[1].Message));
    }

    [Fact]
    public void A_condition_suggests_commands_in_their_kubectl_form()
    {
        var status = Report(Facts() with { Readiness = new Readiness(50, "this node is drained; fabric node undrain node-a lets it accept pods again") });
        Assert.Equal("this node is drained; kubectl fabric --node node-a node undrain node-a lets it accept pods again", status.Conditions[0].Message);
    }

    [Fact]
    public void The_report_includes_the_conditions_of_features()
    {
        ObjectCondition Last(AgentStatus facts) => Report(facts).Conditions[^1];
        Assert.Equal("ClusterStore", Last(Facts()).Type);
        var there = Last(Facts().WithObjectCondition(new("Installed", true, "Written", "/usr/lib/cni/fabric-cni")));
        Assert.Equal(("Installed", "True", "Written", "/usr/lib/cni/fabric-cni"), (there.Type, there.Status, there.Reason, there.Message));
        Assert.Equal("False", Last(Facts().WithObjectCondition(new("Installed", false, "NotWritten", "read-only"))).Status);
    }

    [Fact]
    public void The_report_warns_while_the_conntrack_table_is_nearly_full()
    {
        ObjectCondition Last(long tracked) =>
            Report(Facts() with { Conntrack = new ConntrackLoad("system", [new ConntrackLimit(null, tracked, 100)]) }).Conditions[^1];
        Assert.Equal("ClusterStore", Last(50).Type);
        Assert.Equal(("ConnectionPressure", "True", "TrackerNearlyFull"), (Last(95).Type, Last(95).Status, Last(95).Reason));
        Assert.Equal("TrackerFull", Last(100).Reason);
    }

    [Fact]
    public void The_report_shows_whether_the_agents_reach_each_other()
    {
        (string, string?, string?)? Agents(RemotingStatus? remoting) =>
            Report(Facts() with { Remoting = remoting }).Conditions.FirstOrDefault(c => c.Type == "AgentsReachable") is { } c ? (c.Status, c.Reason, c.Message) : null;
        AgentObservation Seen(string node, params ImmutableArray<string> from) => new(node, Akka.Actor.Address.AllSystems, 0, true, "up", from, Start);
        var here = new RemotingStatus(new IPEndPoint(IPAddress.Loopback, 9442), 0, true, null, [Seen("node-a"), Seen("node-b")]);

        Assert.Null(Agents(null));
        Assert.Equal("True", Agents(here)!.Value.Item1);
        Assert.Equal(("False", "Unreachable", "no answer from node-b"), Agents(here with { Unreachable = ["node-b"] }));
        Assert.Equal(("False", "Unreachable", "port 9442 is closed"), Agents(here with { Fault = "port 9442 is closed", Unreachable = ["node-b"] }));
        Assert.Equal(("False", "NotJoined", "port 9442 is closed"), Agents(here with { IsUp = false, Fault = "port 9442 is closed" }));
        Assert.Equal("Joining", Agents(here with { IsUp = false, MemberSlot = null, Members = [] })!.Value.Item2);
        Assert.Equal("Connected", Agents(here with { IsUp = false, MemberSlot = null, Members = [], IsReachable = true })!.Value.Item2);
    }

    private NodeNetworkStatus Report(AgentStatus facts) => NodeNetworkReport.Of(facts, _node, null);

    internal static AgentStatus Facts(params ImmutableArray<MemberView> members) =>
        new(Start, new AgentIdentity(new NodeName("node-a"), "uid-a", 1, "1.0", Start),
        Readiness.Ready, NodeState.Initial with { PodCidrs = [Cidr.Parse("10.244.1.0/24")] }, true, true, null, 0, [],
        ImmutableSortedDictionary<NodeName, BfdStatus>.Empty, [], 0, new ClusterStatus("kubernetes:", true, Start, null, false, members, [], [], []));

    private static MemberView Member(string name, MemberState state) => new(new NodeName(name), state, Start, "reason", 1, $"uid-{name}",
        [IpAddress.Parse("192.0.2.7")], "1.0", [], false, false);
}
