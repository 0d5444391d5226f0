using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;
using Fabric.Services;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Reach;

/// <summary>Selects the journals needed to trace a packet: usually two, out of hundreds in a cluster.</summary>
internal static class RelevantNodes
{
    /// <returns>The nodes that have hosted the source, the target or an endpoint of the target Service; the first node if there are none.</returns>
    public static async Task<ImmutableArray<NodeJournal>> FindAsync(
        ClusterIndex cluster, PacketQuery query, DateTimeOffset? at, CancellationToken cancellationToken)
    {
        var nodes = await cluster.StatesAtAsync(at, cancellationToken);
        var isRelevant = await Task.WhenAll(nodes.Select(async n =>
            await IsHostOfAsync(n.Node, n.State, query.Source, cancellationToken) || await IsHostOfAsync(n.Node, n.State, query.Target, cancellationToken)));
        ImmutableArray<NodeJournal> found = [.. nodes.Zip(isRelevant).Where(n => n.Second).Select(n => n.First.Node.Journal)];
        // A node that joined later has no state at that moment.
        var existing = nodes.Where(n => n.State is not null).Select(n => n.Node.Journal).ToList();
        if (existing.Find(found.Contains) is not { } first)
            return found.IsEmpty ? [.. existing.Concat(nodes.Select(n => n.Node.Journal)).Take(1)] : found;
        var endpoints = await ServiceBackendsAsync(first, at, query, cancellationToken);
        return endpoints.Length == 0 ? found
            : [.. nodes.Where(n => found.Contains(n.Node.Journal) || n.State is { } s && endpoints.Any(s.State.IsRoutedLocally))
                .Select(n => n.Node.Journal)];
    }

    private static async Task<bool> IsHostOfAsync(NodeIndex node, PastState? state, PacketEndpoint endpoint, CancellationToken cancellationToken) =>
        state?.State.Ports.Values.Any(endpoint.Matches) == true
        || endpoint.Address is { } address && state?.State.IsRoutedLocally(address) == true
        // The pod may have run on this node at an earlier or later time.
        || endpoint.Pod is { } pod && !(await new AttachmentFinder(node.Journal.History).FindAsync(pod, cancellationToken)).IsEmpty;

    private static async Task<IpAddress[]> ServiceBackendsAsync(NodeJournal source, DateTimeOffset? at, PacketQuery query, CancellationToken cancellationToken)
    {
        var moment = await source.History.FindMomentAsync(at is null ? null : new EventBound(null, at), cancellationToken);
        var services = await ServiceHistory.StateAtAsync(source.History, moment, cancellationToken);
        return [.. services.Frontends.Where(f => query.Target.Pod == $"{f.Namespace}/{f.Name}" || f.Addresses.Any(a => a.Address == query.Target.Address))
            .SelectMany(f => f.Endpoints).Select(e => e.Address).Distinct()];
    }
}
