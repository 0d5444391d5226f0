using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A node that a prefix is or was routed to.</summary>
/// <param name="Until">Null if it still is.</param>
public sealed record PrefixOwner(Cidr Prefix, NodeName Node, DateTimeOffset? Until);

/// <summary>Reads the owners of routed prefixes (pod addresses outside the nodes' pod CIDRs). Every node journals those of the whole cluster.</summary>
public static class PrefixHistory
{
    /// <returns>Oldest first.</returns>
    public static async Task<ImmutableArray<PrefixOwner>> ReadAsync(NodeHistory history, DateTimeOffset since, CancellationToken cancellationToken)
    {
        if (InstalledFeatures.Of<IRoutedPrefixSource>().FirstOrDefault() is not { } source)
            return [];
        var streams = (await history.ListStreamsAsync($"{ClusterObserver.PersistenceKind}/{source.StreamKind}/", cancellationToken)).ToList();
        if (streams.Count == 0)
            return [];
        var state = (await history.StateAtAsync(at: null, cancellationToken)).State;
        var owners = state.Prefixes.All.Values.Select(route => new PrefixOwner(route.Prefix, route.Node, null)).ToList();
        foreach (var stream in streams)
        {
            await foreach (var (envelope, e) in history.ReadBackwardAsync(stream, state.Ordering, cancellationToken)
                .TakeWhile(e => e.Envelope.Hlc.Time >= since))
                owners.AddRange(((e as IRoutedPrefixEvent)?.Withdrawn ?? []).Select(route => new PrefixOwner(route.Prefix, route.Node, envelope.Hlc.Time)));
        }
        return [.. owners.OrderBy(owner => owner.Until ?? DateTimeOffset.MaxValue)];
    }
}
