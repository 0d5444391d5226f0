using System.Collections.Immutable;
using Fabric.History;
using Fabric.Services;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Reach;

/// <summary>A pod or Service that can be suggested as a connection's source or target.</summary>
/// <param name="Name"><c>namespace/name</c>, as in the CLI.</param>
/// <param name="IsPod">False for a Service.</param>
/// <param name="Details">The node and addresses, to distinguish similar names.</param>
public sealed record EndpointSuggestion(string Name, bool IsPod, string Details)
{
    /// <summary>All nodes have the same Services, but one that has just joined may have none yet, so a few are tried.</summary>
    private const int MaxNodesTried = 3;

    /// <summary>All pods and Services at a point in time, sorted by name.</summary>
    /// <param name="at">Null for the latest moment.</param>
    internal static async Task<ImmutableArray<EndpointSuggestion>> ListAsync(ClusterIndex cluster, DateTimeOffset? at, CancellationToken cancellationToken)
    {
        var nodes = await cluster.StatesAtAsync(at, cancellationToken);
        var pods = from node in nodes
                   from port in node.State?.State.Ports.Values ?? []
                   let podRef = port.Request?.Pod
                   where podRef is not null && port.IsDesired
                   group (node.Node.Node, port.Addresses) by podRef.ToString() into pod
                   select new EndpointSuggestion(pod.Key, true,
                       $"on {pod.First().Node}, {string.Join(", ", pod.SelectMany(p => p.Addresses).Select(a => a.Address))}");
        return [.. pods.Concat(await ServicesAsync(nodes, cancellationToken)).OrderBy(e => e.Name, StringComparer.Ordinal)];
    }

    /// <summary>Finds the entries whose name or addresses contain all search words, best match first.</summary>
    /// <param name="peer">A pod whose namespace ranks first, or null.</param>
    public static IEnumerable<EndpointSuggestion> Search(ImmutableArray<EndpointSuggestion> suggestions, string text, string? peer = null)
    {
        var words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return suggestions.Where(e =>
            words.All(w => e.Name.Contains(w, StringComparison.OrdinalIgnoreCase) || e.Details.Contains(w, StringComparison.OrdinalIgnoreCase)))
            .OrderBy(e => words.Length == 0 ? 0 : Rank(e.Name, words[0]))
            .ThenBy(e => peer is null || NamespaceOf(e.Name) != NamespaceOf(peer));
    }

    private static string NamespaceOf(string name) => name.Split('/')[0];

    /// <summary>Ranks a match: the exact namespace or name first, then a prefix, then a substring.</summary>
    private static int Rank(string name, string word)
    {
        var parts = name.Split('/');
        if (parts.Contains(word, StringComparer.OrdinalIgnoreCase))
            return 0;
        if (parts.Any(p => p.StartsWith(word, StringComparison.OrdinalIgnoreCase)))
            return 1;
        return name.Contains(word, StringComparison.OrdinalIgnoreCase) ? 2 : 3;
    }

    private static async Task<IEnumerable<EndpointSuggestion>> ServicesAsync(ImmutableArray<(NodeIndex Node, PastState? State)> nodes,
        CancellationToken cancellationToken)
    {
        foreach (var (node, state) in nodes.Where(n => n.State is not null).Take(MaxNodesTried))
        {
            var services = await ServiceHistory.StateAtAsync(node.Journal.History, state!.Moment, cancellationToken);
            if (services.Frontends.Any())
            {
                return services.Frontends.GroupBy(f => $"{f.Namespace}/{f.Name}")
                    .Select(s =>
                        new EndpointSuggestion(s.Key, false,
                            $"Service, {string.Join(", ", s.SelectMany(f => f.Addresses).Select(a => a.Address).Distinct())}"));
            }
        }
        return [];
    }
}
