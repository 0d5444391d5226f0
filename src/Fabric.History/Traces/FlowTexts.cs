using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Ovs.OpenFlow;

namespace Fabric.History;

/// <summary>Reads and caches flows by the ids of their interned texts.</summary>
/// <remarks>Not thread-safe.</remarks>
public sealed class FlowTexts(NodeHistory history)
{
    private readonly Dictionary<long, Flow> _cache = [];

    /// <summary>The journal's path.</summary>
    public string Path => history.Path;

    /// <exception cref="JournalException">The journal is damaged: a text is missing or is not a flow.</exception>
    public async Task<ImmutableArray<(long Id, Flow Flow)>> ReadAsync(IReadOnlyCollection<long> ids, CancellationToken cancellationToken)
    {
        long[] uncached = [.. ids.Where(id => !_cache.ContainsKey(id))];
        if (uncached.Length > 0)
        {
            var texts = await history.Journal.ReadTextsAsync(uncached, cancellationToken);
            foreach (var id in uncached)
                _cache[id] = Parse(id, texts.GetValueOrDefault(id));
        }
        return [.. ids.Select(id => (id, _cache[id]))];
    }

    private Flow Parse(long id, string? text)
    {
        if (text is null)
            throw new JournalException($"read flow {id} of {history.Path}", "its text is missing", isTransient: false);
        return Flow.TryParse(text, out var flow, out var error)
            ? flow
            : throw new JournalException($"read flow {id} of {history.Path}", $"{error} in '{text}'", isTransient: false);
    }
}
