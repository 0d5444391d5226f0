using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.LeaderTerm;

namespace Fabric.Cluster;

/// <summary>Creates and deletes virtual networks as their objects request, releases removed nodes' addresses, and syncs each network's mesh.</summary>
/// <remarks>Reconciliation never waits for the API server: it reads cached objects, and a separate loop writes their status.</remarks>
/// <param name="source">Null outside Kubernetes.</param>
public sealed class VirtualNetworkController(LeaderTerm term, INetworkObjects? source) : ISingletonController
{
    private readonly ClusterEntity<VirtualNetworks.State> _networks = term.Entities.Get(VirtualNetworks.Stream);
    private readonly QuarantineTimer<VirtualNetworks.QuarantinedBlock, BlockRelease> _quarantine = new(term.Time);

    // By the object's uid.
    private readonly Dictionary<string, Vni> _createdVnis = new(StringComparer.Ordinal);
    private readonly Dictionary<string, CachedRejection> _rejections = new(StringComparer.Ordinal);

    /// <param name="SequenceNr">The stream's sequence number at the rejection. A retry would be rejected too until that changes.</param>
    private sealed record CachedRejection(long Generation, bool IsDeleted, long SequenceNr, Rejection Reason)
    {
        public bool Matches(NetworkObservation observed) => (Generation, IsDeleted) == (observed.Generation, observed.IsDeleted);
    }

    public Task WatchAsync(CancellationToken cancellationToken) => source is null
        ? NoThrow.Delay(Timeout.InfiniteTimeSpan, term.Time, cancellationToken)
        : TaskGroup.RunAsync(token => [source.RunAsync(token), source.Changed.ForwardAsync(term.Changed, token)], cancellationToken);

    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
    {
        var retry = MinDelay(await ApplyObjectsAsync(cancellationToken), await SyncNetworksAsync(cancellationToken));
        PublishResults();
        return retry;
    }

    private async Task<TimeSpan?> ApplyObjectsAsync(CancellationToken cancellationToken)
    {
        if (source?.Snapshot() is not { } objects)
            return null;
        PruneDeleted(_createdVnis, objects);
        PruneDeleted(_rejections, objects);
        // No other network may have the default network's name or VNI.
        var (reserved, defaultVni) = (term.Settings.Meshes.Select(m => m.Network).ToImmutableArray(), term.Settings.Meshes[0].Vni);
        foreach (var observed in objects.Where(o => o.HasFinalizer))
        {
            var isRefused = _rejections.GetValueOrDefault(observed.ObjectUid) is { } before && before.Matches(observed)
                && before.SequenceNr == _networks.SequenceNr;
            if (isRefused || Evaluate(observed).NextCommand(defaultVni, reserved) is not { } command)
                continue;
            switch (await _networks.AskAsync(command, cancellationToken, observed.Ref))
            {
                case AskResult.Replied { Reply: var reply }:
                    _rejections.Remove(observed.ObjectUid);
                    if (reply is VirtualNetworks.Reply.Created created)
                        _createdVnis[observed.ObjectUid] = created.Vni;
                    break;
                case AskResult.Rejected rejected:
                    _rejections[observed.ObjectUid] = new CachedRejection(observed.Generation, observed.IsDeleted, _networks.SequenceNr, rejected.Reason);
                    break;
                case var other:
                    return term.ReportAndRequeue(other);
            }
        }
        return null;
    }

    private void PublishResults()
    {
        if (source?.Snapshot() is not { } objects)
            return;
        var results = ImmutableSortedDictionary.CreateBuilder<string, NetworkResult>(StringComparer.Ordinal);
        foreach (var observed in objects)
        {
            // The finalizer comes first. Without it an object could disappear unseen, and its network would stay for ever.
            if (!observed.HasFinalizer && !observed.IsDeleted)
                results.Add(observed.ObjectUid, new NetworkResult(NeedsFinalizer: true, null));
            else if (observed.HasFinalizer)
                results.Add(observed.ObjectUid, Evaluate(observed).Result(
                    _rejections.GetValueOrDefault(observed.ObjectUid) is { } refusal && refusal.Matches(observed) ? refusal.Reason : null));
        }
        source.SetResults(results.ToImmutable());
    }

    private NetworkEvaluator Evaluate(NetworkObservation observed) =>
        new(observed, _networks.State, _createdVnis.TryGetValue(observed.ObjectUid, out var vni) ? vni : null);

    private static void PruneDeleted<T>(Dictionary<string, T> byUid, IEnumerable<NetworkObservation> present)
    {
        foreach (var uid in byUid.Keys.Except(present.Select(o => o.ObjectUid), StringComparer.Ordinal).ToList())
            byUid.Remove(uid);
    }

    /// <summary>Syncs each network's mesh (its VTEPs) with the nodes that have blocks or addresses in it. A deleted network's mesh is emptied.</summary>
    private async Task<TimeSpan?> SyncNetworksAsync(CancellationToken cancellationToken)
    {
        if (_networks.State.Networks.IsEmpty && _networks.State.Deleted.IsEmpty)
            return null;
        if (await ReleaseRemovedNodesAsync(cancellationToken) is { } failed)
            return failed;
        var (expired, next) = _quarantine.Update(_networks.State.Quarantined().ToImmutableSortedDictionary(), term.Settings.Quarantine);
        if (!expired.IsEmpty
            && term.RetryIfFailed(await _networks.AskAsync(new VirtualNetworks.Command.EndQuarantine(expired), cancellationToken)) is { } retry)
            return retry;
        foreach (var network in _networks.State.Networks.Values)
            next = MinDelay(next, await SyncNetworkAsync(network.Name, network.Vni, network.CidrsOf, cancellationToken));
        foreach (var removed in _networks.State.Deleted)
        {
            var retryDelay = await SyncNetworkAsync(removed.Network, removed.Vni, _ => [], cancellationToken)
                ?? term.RetryIfFailed(await _networks.AskAsync(new VirtualNetworks.Command.Purge(removed), cancellationToken));
            if (retryDelay is null)
                term.Entities.EvictMesh(VtepMesh.Id(removed.Network, removed.Vni));
            next = MinDelay(next, retryDelay);
        }
        return next;
    }

    private async Task<TimeSpan?> ReleaseRemovedNodesAsync(CancellationToken cancellationToken)
    {
        foreach (var removed in term.Members.Former.Values.Where(f => f.FreesCidrs && _networks.State.HasAllocations(f.Uid))
            .GroupBy(f => f.Reason).ToList())
        {
            var free = new VirtualNetworks.Command.FreeNodes([.. removed.Select(f => f.Ref)], removed.Key);
            if (term.RetryIfFailed(await _networks.AskAsync(free, cancellationToken)) is { } retry)
                return retry;
        }
        return null;
    }

    private Task<TimeSpan?> SyncNetworkAsync(NetworkName network, Vni vni, Func<string, ImmutableArray<Cidr>> cidrsOf, CancellationToken cancellationToken)
    {
        // All networks share the tunnel port, so they are encapsulated alike.
        var defaultMesh = term.Settings.Meshes[0];
        var open = new VtepMesh.Command.Open(network.Value, vni, defaultMesh.Overlay, defaultMesh.OverlayPort);
        return new MeshController(term, open, VtepMesh.Id(network, vni)).SyncAsync(cidrsOf, _networks.SequenceNr, KeepsBlock, cancellationToken);

        // A node without a running agent can't ask again for blocks that a rebuilt store has lost, so it keeps its place in the mesh.
        bool KeepsBlock(Member member) =>
            member.State is MemberState.Unreachable or MemberState.Down && !_networks.State.Deleted.Any(removed => removed.Vni == vni);
    }
}
