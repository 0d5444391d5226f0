using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Keeps this node's copy of the cluster's <see cref="Allocations"/> up to date.</summary>
internal sealed class AllocationFollower(NodeParameters node) : StreamFollower<Allocations>(IpAllocator.Stream.Entity,
    IpAllocator.Stream.Id(node.Options.ClusterName), inUse: state => AllocationsMerge.FromNodeState(new NodeRef(node.Options.NodeName, node.NodeUid), state))
{
    private Hlc _hlc;
    private HashSet<string>? _changedClaims;
    private bool _isEventPending;

    public NodeRef Self { get; } = new(node.Options.NodeName, node.NodeUid);

    public ChangeSignal Changed { get; } = new();

    /// <summary>The sequence number of the state's last event. Later events may have been read, but not applied yet.</summary>
    public long Version { get; private set; }

    /// <summary>Gives the allocator's actor this copy of the state, so that it need not download a snapshot.</summary>
    public void Seed(ClusterEntity<Allocations> allocator) => allocator.Seed(State ?? Allocations.Empty, Version, _hlc);

    /// <summary>The keys of the claims that have changed since the last call; null if anything else may have changed too.</summary>
    public HashSet<string>? TakeChangedClaims()
    {
        var changed = _changedClaims;
        _changedClaims = new(StringComparer.Ordinal);
        return changed;
    }

    // Events about other nodes' address blocks and claims are not copied to this node's journal, which records the resulting routes instead.
    protected override bool IsRelevant(IEvent e) => e switch
    {
        IpPoolEvent.BlockTaken taken => taken.Node == Self,
        IpPoolEvent.BlockReturned returned => returned.Node == Self,
        IpPoolEvent.ClaimBound bound => bound.Node == Self,
        IpPoolEvent.ClaimUnbound unbound => unbound.Node == Self,
        _ => e is IpPoolEvent.PoolSet or IpPoolEvent.PoolRemoved,
    };

    protected override void OnEvent(IEvent e, Allocations before)
    {
        _isEventPending = true;
        var claim = e switch
        {
            IpPoolEvent.ClaimReserved reserved => reserved.Claim,
            IpPoolEvent.ClaimBound bound => bound.Claim,
            IpPoolEvent.ClaimUnbound unbound => unbound.Claim,
            IpPoolEvent.ClaimReleased released => released.Claim,
            _ => null,
        };
        if (claim is null)
            _changedClaims = null;
        else
            _changedClaims?.Add(claim);
    }

    protected override Task OnStateAsync(Allocations state)
    {
        // A state without an event comes from a snapshot.
        (_changedClaims, _isEventPending) = (_isEventPending ? _changedClaims : null, false);
        (Version, _hlc) = (SequenceNr, Hlc);
        Changed.Raise();
        return Task.CompletedTask;
    }
}
