using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The part of a round that says which nodes answer for the addresses that were given.</summary>
internal sealed partial class SingletonWork
{
    /// <summary>
    /// How long an agent may be away before its node loses its addresses. A restart is shorter. Without an agent, the node falls silent by itself after
    /// <see cref="AddressPlaces.HeldAtMost"/>.
    /// </summary>
    private static readonly TimeSpan AgentAwayFor = TimeSpan.FromSeconds(20);

    private static readonly AddressPlaces s_places = new();

    private readonly ClusterEntity<AddressPlaces.State> _places;

    /// <param name="claims">Null while they can't be read: then each address stays among the nodes that it had.</param>
    private async Task<TimeSpan?> PlaceAddressesAsync(
        ImmutableArray<ClaimSighting>? claims, ImmutableArray<string>.Builder faults, CancellationToken cancellationToken)
    {
        // Clusters without address pools have no such stream.
        if (_addresses.State.Held.IsEmpty && _places.State is { Nodes.IsEmpty: true, Places.IsEmpty: true })
            return null;
        // A new holder may have to wait for Kubernetes, and must not take addresses for gone that it has not read.
        if (await ReadAddressesAsync(faults, cancellationToken) is { } unread)
            return unread;
        _silent.Look(_membership.State);
        var (away, next) = _silent.After(AgentAwayFor);
        var sync = new AddressPlaces.Command.Sync(Wanted(claims), NodesThatMay([.. away.Select(a => a.Node.Node)]));
        while (s_places.Decide(_places.State, sync, _time.GetUtcNow()) is not Decision.Accepted { Events.IsEmpty: true })
        {
            if (Unless(await _places.AskAsync(sync, cancellationToken), faults) is { } retry)
                return retry;
        }
        return next;
    }

    private ImmutableSortedDictionary<IpAddress, ImmutableArray<NodeName>?> Wanted(ImmutableArray<ClaimSighting>? claims)
    {
        var among = claims?.Where(s => s.Places is not null).ToDictionary(s => s.Ref.Uid, s => s.Places!, StringComparer.Ordinal);
        return _addresses.State.Held.ToImmutableSortedDictionary(h => h.Key, h => among is null
            ? _places.State.Places.GetValueOrDefault(h.Key)?.Among
            : h.Value.Select(u => among.GetValueOrDefault(u.Holder.Uid)?.Of(h.Key.IsV6)).OfType<ImmutableArray<NodeName>>()
                .Select(n => (ImmutableArray<NodeName>?)n).Aggregate((ImmutableArray<NodeName>?)null, (a, b) => a is { } x ? [.. x.Intersect(b!.Value)] : b));
    }

    private ImmutableSortedDictionary<NodeName, string?> NodesThatMay(ImmutableHashSet<NodeName> away)
    {
        var (objects, leftOut) = (_nodes?.Look(), $"its Node object has the label {NodeSighting.LeftOutLabel}");
        return _membership.State.Members.Values.ToImmutableSortedDictionary(m => m.Node, m =>
            m.IsDrained ? "it is drained"
            : m.State == MemberState.Joining ? "it is joining"
            : m.EventLevel < ClusterAddresses.FirstEventLevel ? "its agent is of an earlier release"
            : away.Contains(m.Node) ? "its agent is away"
            : IsLeftOut(m.Node) ? leftOut
            : null);

        // Until the objects have been read, what an earlier holder saw counts.
        bool IsLeftOut(NodeName node) => objects is null
            ? _places.State.Barred.GetValueOrDefault(node) == leftOut
            : objects.GetValueOrDefault(node)?.IsLeftOutOfLoadBalancing == true;
    }
}
