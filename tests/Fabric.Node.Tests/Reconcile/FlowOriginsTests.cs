using Fabric.Actors;
using Fabric.Datapath.Features;
using Fabric.Datapath.Policies;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;

namespace Fabric.Node.Tests;

public sealed class FlowOriginsTests
{
    [Fact]
    public void What_changes_flows_of_policies_is_the_newest_copy_of_their_events()
    {
        var (origins, copies) = (new FlowOrigins(FeatureSet.Causes), ClusterObserver.Id(PolicyStates.Stream));
        foreach (var number in new[] { 7, 8 })
        {
            var change = new PoliciesChanged("a policy changed", [], [], [], [], [], []) { Source = PolicyStates.Stream, SequenceNr = number };
            origins.Apply(NodeState.Initial, NodeState.Initial, new EventEnvelope
            {
                Stream = copies, SequenceNr = number, CommitId = new CommitId("test", 1, number), Hlc = default, WallTime = default,
                Manifest = "cluster-event-observed/1", Correlation = CorrelationId.None, Crc32C = 0, Payload = default,
            }, change);
            Assert.Equal(CauseSet.Of(PolicyStates.Stream).Text, Assert.Single(change.Texts).Text);
        }

        Assert.Equal(new Causation(copies, 8), origins.Of([PolicyOwner.Of(Cidr.Parse("10.244.1.5/32"))]).Causation);
        var cookie = new Cookie(FlowKind.Policy, (ulong)CauseSet.Of(PolicyStates.Stream).Id);
        Assert.Equal(PolicyStates.Stream, Assert.Single(origins.OwnersOf([cookie.Value])));
    }

    [Fact]
    public void Of_changes_that_reach_the_bridge_together_each_flow_has_its_own()
    {
        var origins = new FlowOrigins(FeatureSet.Causes);
        var copies = ClusterObserver.Id(PolicyStates.Stream);
        var state = NodeState.Initial.WithPod("db", 20, [IpAddress.Parse("10.244.1.20")]);
        Happen(1, new PoliciesChanged("isolates db", [PolicyStates.Rule(4, PolicyDirection.Ingress, null)], [], [], [],
            [new PodPolicies("default", "db", null, false, true, false, [new AppliedRule(4)])], []));
        Happen(2, new PoliciesChanged("another pod", [], [], [new PeerSetChanged("pods", [PolicyPeer.Parse("10.244.2.9/32")], [])], [], [], []));
        Happen(3, new PoliciesChanged("a policy for nobody here", [], [], [], [], [], []) { AnyExist = true });

        Assert.Equal(1, CauseOf(PolicyOwner.Of(Cidr.Parse("10.244.1.20/32"))));
        Assert.Equal(1, CauseOf(new PersistenceId(PolicyOwner.Kind, "4")));
        Assert.Equal(2, CauseOf(PolicyOwner.Of(Cidr.Parse("10.244.2.9/32"))));
        Assert.Equal(3, CauseOf(PolicyOwner.Node));

        long CauseOf(PersistenceId owner) => origins.Of([owner]).Causation!.SequenceNr;

        void Happen(int number, PoliciesChanged change) => origins.Apply(state, state, new EventEnvelope
        {
            Stream = copies, SequenceNr = number, CommitId = new CommitId("test", 1, number), Hlc = default, WallTime = default,
            Manifest = "cluster-event-observed/1", Correlation = CorrelationId.None, Crc32C = 0, Payload = default,
        }, change with { Source = PolicyStates.Stream, SequenceNr = number });
    }
}
