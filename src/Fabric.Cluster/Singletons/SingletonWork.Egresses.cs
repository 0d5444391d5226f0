using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The part of a round that tells all nodes which pods are to leave the cluster under a fixed address.</summary>
internal sealed partial class SingletonWork
{
    private static readonly Egresses s_egresses = new();

    private readonly ClusterEntity<Egresses.State> _egresses;
    private readonly RestingBlocks<EgressNumber, Egresses.NumberRest> _restingNumbers;

    private bool _areEgressesRead;

    /// <summary>The node that has an address of the cluster; null: none.</summary>
    private NodeName? PlaceOf(IpAddress address) => _places.State.Places.GetValueOrDefault(address)?.Node;

    /// <summary>An EgressAddress may have an address of each family that pods have, unless it names the ones that it wants.</summary>
    private ClaimSighting WithFamilies(ClaimSighting seen) => seen.Egress is null ? seen : seen with
    {
        Families = seen.Wished.IsEmpty ? [.. _settings.ClusterCidrs.Select(c => c.Cidr.IsV6).Distinct().Order()] : [.. seen.Wished.Select(w => w.IsV6)],
    };

    /// <param name="refusals">Receives what was refused, by the object's uid.</param>
    private async Task<TimeSpan?> KeepEgressesAsync(ImmutableArray<ClaimSighting> objects, Dictionary<string, string> refusals,
        ImmutableArray<string>.Builder faults, CancellationToken cancellationToken)
    {
        var asking = objects.Where(o => o.Egress is not null).ToDictionary(o => o.Ref.Uid, StringComparer.Ordinal);
        // As with the addresses, earlier holders have written the stream.
        if (!_areEgressesRead && Unless(await _egresses.RefreshAsync(cancellationToken), faults) is { } unread)
            return unread;
        _areEgressesRead = true;
        foreach (var gone in _egresses.State.Objects.Values.Where(o => !asking.ContainsKey(o.Uid)).ToList())
        {
            if (Unless(await _egresses.AskAsync(new Egresses.Command.Remove(gone.Uid, "it was deleted"), cancellationToken), faults) is { } retry)
                return retry;
        }
        var (rested, next) = _restingNumbers.Look(_egresses.State.Resting, _settings.Quarantine);
        if (!rested.IsEmpty && Unless(await _egresses.AskAsync(new Egresses.Command.EndRest(rested), cancellationToken), faults) is { } restless)
            return restless;
        ImmutableArray<Vni> taken = [.. _settings.Meshes.Select(m => m.Vni), .. _networks.State.Networks.Values.Select(n => n.Vni)];
        foreach (var seen in asking.Values.OrderBy(s => s.Ref.Name, StringComparer.Ordinal))
        {
            // An object whose spec can't be read keeps the pods that it had.
            if (seen.Egress!.Pods is not { } pods)
                continue;
            var set = new Egresses.Command.Set(seen.Ref.Name, seen.Ref.Uid, pods, taken);
            var decision = s_egresses.Decide(_egresses.State, set, _time.GetUtcNow());
            if (decision is Decision.Rejected refused)
                refusals[seen.Ref.Uid] = refused.Reason.Message;
            else if (decision is Decision.Accepted { Events.IsEmpty: false }
                && Unless(await _egresses.AskAsync(set, cancellationToken, seen.Ref), faults) is { } retry)
                return retry;
        }
        return next;
    }
}
