using Fabric.Actors;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Reconcile;

public sealed class FlowOriginsTests
{
    private static readonly PersistenceId s_source = PoliciesChanged.Stream(new NodeName("node-a"));

    private readonly FlowOrigins _origins = new([PolicyFlowSource.Causes]);
    private NodeState _state = NodeState.Initial;

    /// <summary>As when a namespace goes into audit mode: a peer's flow goes with its rule, and the event does not name the peer.</summary>
    [Fact]
    public void A_change_is_not_credited_to_an_event_that_was_programmed_before()
    {
        var peer = PolicyPeer.Parse("10.244.2.7/32");
        Apply(1, new PoliciesChanged("Pod shop/web changed", [], [], [new PeerSetChanged("pods", [peer], [])], [], [], []));
        Apply(2, new PoliciesChanged("NetworkPolicy shop/other changed", [], [], [], [], [], []));
        Assert.Equal(1, _origins.CauseOf([PolicyOwner.Of(peer.Block)]).Causation?.SequenceNr);
        _origins.ProgrammedThrough = 2;

        Apply(3, new PoliciesChanged("Namespace shop changed", [], [], [], ["pods"], [], []));

        Assert.Equal(3, _origins.CauseOf([PolicyOwner.Of(peer.Block)]).Causation?.SequenceNr);
    }

    private void Apply(long number, PoliciesChanged change)
    {
        var (before, e) = (_state, change with { Source = s_source, SequenceNr = number });
        var envelope = new EventEnvelope
        {
            Stream = ClusterObserver.Id(s_source), SequenceNr = number, Ordering = number, CommitId = new CommitId("node-a", 1, number), Hlc = default,
            WallTime = default, Manifest = "policies-changed/1", Correlation = CorrelationId.None, Crc32C = 0, Payload = default,
        };
        _origins.Apply(before, _state = before.Apply(envelope, e), envelope, e);
    }
}
