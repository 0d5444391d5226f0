using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Names the causes of the cluster's events about a node: the node's last membership event, and its Node object.</summary>
/// <param name="members">Returns the membership before the event.</param>
/// <remarks>Every membership event must be passed to <c>OnEvent</c>. Events about a member known only from a snapshot get no cause.</remarks>
public sealed class NodeEventOrigins(Func<Membership.State> members) : IEventOrigins
{
    // At this limit the whole cache is cleared, because it does not track which nodes have left. Later events then merely lack their cause.
    private const int MaxCachedNodes = 10_000;

    private readonly Dictionary<NodeName, Causation> _lastEvents = [];
    private readonly Dictionary<NodeName, string?> _objectUids = [];

    public void OnEvent(EventEnvelope envelope)
    {
        if (envelope.Event is not MembershipEvent change || change is MembershipEvent.SingletonMoved or MembershipEvent.UpgradeFinalized)
            return;
        if (_lastEvents.Count >= MaxCachedNodes)
        {
            _lastEvents.Clear();
            _objectUids.Clear();
        }
        _lastEvents[change.Node] = new Causation(envelope.Stream, envelope.SequenceNr);
        CacheObjectUid(change);
    }

    public (Causation? Cause, ObjectRef? Object) OriginOf(IEvent e) => e switch
    {
        MembershipEvent change => (null, ObjectOf(change)),
        PodCidrEvent.PodCidrAssigned assigned => (_lastEvents.GetValueOrDefault(assigned.Node), null),
        PodCidrEvent.PodCidrFreed freed => (_lastEvents.GetValueOrDefault(freed.Node), null),
        MeshEvent.VtepJoined joined => (_lastEvents.GetValueOrDefault(joined.Node), null),
        MeshEvent.VtepLeft left => (_lastEvents.GetValueOrDefault(left.Node), null),
        _ => (null, null),
    };

    private ObjectRef? ObjectOf(MembershipEvent change)
    {
        CacheObjectUid(change);
        var uid = change switch
        {
            MembershipEvent.SingletonMoved or MembershipEvent.UpgradeFinalized => null,
            MembershipEvent.MemberRemoved removed when members().Former.TryGetValue(removed.NodeUid, out var former) => former.ObjectUid,
            _ => _objectUids.TryGetValue(change.Node, out var cached) ? cached : members().Members.GetValueOrDefault(change.Node)?.ObjectUid,
        };
        return uid is null ? null : new ObjectRef("Node", "", change.Node.Value, uid, "");
    }

    // Remembers the Node object of a joining member, because the state before the commit does not have that member yet.
    private void CacheObjectUid(MembershipEvent change)
    {
        if (change is MembershipEvent.MemberJoining joining)
            _objectUids[change.Node] = joining.ObjectUid;
        else if (change is MembershipEvent.MemberRestarted restarted)
            _objectUids[change.Node] = restarted.ObjectUid;
    }
}
