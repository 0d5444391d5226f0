using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Cluster;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Fabric.Remoting;

/// <summary>Tracks Akka's membership events, and which members observe each member as unreachable.</summary>
internal sealed class MembersActor : ReceiveActor
{
    private const string ReachabilityChangedType = "Akka.Cluster.ClusterEvent+ReachabilityChanged, Akka.Cluster";
    private const string ReachabilityType = "Akka.Cluster.Reachability, Akka.Cluster";

    private readonly MemberObservations _observations;
    private readonly Dictionary<UniqueAddress, Member> _members = [];
    private readonly string _self = MemberRoles.NodeOf(AkkaCluster.Get(Context.System).SelfMember);
    private object? _reachability;

    public MembersActor(MemberObservations observations)
    {
        _observations = observations;
        Receive<ClusterEvent.IMemberEvent>(OnMemberEvent);
        // Akka.NET's public events say only that a member is unreachable. This internal event also names the observers.
        Receive(Type.GetType(ReachabilityChangedType, throwOnError: true)!, changed =>
        {
            _reachability = ReachabilityOf(changed);
            Publish();
        });
    }

    protected override void PreStart() => AkkaCluster.Get(Context.System).Subscribe(Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
        typeof(ClusterEvent.IMemberEvent), Type.GetType(ReachabilityChangedType)!);

    protected override void PostStop()
    {
        AkkaCluster.Get(Context.System).Unsubscribe(Self);
        _observations.Update([]);
    }

    private void OnMemberEvent(ClusterEvent.IMemberEvent e)
    {
        if (e is ClusterEvent.MemberRemoved)
            _members.Remove(e.Member.UniqueAddress);
        else
            _members[e.Member.UniqueAddress] = e.Member;
        Publish();
    }

    private void Publish()
    {
        var unreachable = _members.Values.ToDictionary(m => m, m => _reachability is null ? [] : UnreachableFrom(_reachability, m.UniqueAddress));
        AgentObservation[] members =
        [
            .. _members.Values.Order(Member.AgeOrdering).Select(member => new AgentObservation(
                MemberRoles.NodeOf(member), member.Address, MemberRoles.SlotOf(member), member.HasRole(MemberRoles.Control),
                member.Status.ToString().ToLowerInvariant(),
                [.. unreachable.Where(u => u.Value.Contains(member.UniqueAddress)).Select(u => MemberRoles.NodeOf(u.Key)).Order(StringComparer.Ordinal)],
                default)
            {
                Format = MemberRoles.FormatOf(member),
            }),
        ];
        _observations.Update(members, _self);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Reachability")]
    [return: UnsafeAccessorType(ReachabilityType)]
    private static extern object ReachabilityOf([UnsafeAccessorType(ReachabilityChangedType)] object changed);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "AllUnreachableFrom")]
    private static extern ImmutableHashSet<UniqueAddress> UnreachableFrom([UnsafeAccessorType(ReachabilityType)] object reachability, UniqueAddress observer);
}
