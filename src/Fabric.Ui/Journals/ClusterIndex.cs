using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>The indexes of all nodes' journals (event logs), shared by all browser sessions.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class ClusterIndex(JournalSource journals)
{
    private readonly SemaphoreSlim _lock = new(1);

    /// <summary>Limits concurrent reads. Reading hundreds of journals at once is no faster, and delays the first render.</summary>
    private readonly SemaphoreSlim _readers = new(Environment.ProcessorCount);

    private readonly SharedDecoder _decoder = new();
    private ImmutableArray<NodeIndex> _nodes = [];
    private ImmutableArray<NodeJournal> _indexedJournals = [];

    public JournalSource Journals => journals;

    /// <summary>The node names, available before any journal is indexed.</summary>
    public ImmutableArray<NodeName> NodeNames => [.. journals.Nodes.Select(n => n.Node).Distinct()];

    /// <summary>Returns the nodes' indexes, after updating those whose journals have changed.</summary>
    public async Task<ImmutableArray<NodeIndex>> GetIndexesAsync(CancellationToken cancellationToken)
    {
        await _lock.WaitAsync(cancellationToken);
        try
        {
            if (_indexedJournals == journals.Nodes)
                return _nodes;
            var current = journals.Nodes;
            var previous = _nodes.ToDictionary(n => n.Journal.Key);
            _nodes = [.. await Task.WhenAll(current.Select(j => previous.GetValueOrDefault(j.Key) is { } old && old.Journal == j ? Task.FromResult(old)
                : ThrottleAsync(() => NodeIndex.ReadAsync(j, _decoder, previous.GetValueOrDefault(j.Key), cancellationToken), cancellationToken)))];
            _indexedJournals = current;
            return _nodes;
        }
        finally
        {
            _lock.Release();
        }
    }

    /// <summary>The nodes' states at a moment, ordered by node; null where a journal does not cover the moment.</summary>
    public async Task<ImmutableArray<(NodeIndex Node, PastState? State)>> StatesAtAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        var nodes = (await GetIndexesAsync(cancellationToken)).RemoveAll(node => !node.Journal.Covers(at));
        return [.. nodes.Zip(await Task.WhenAll(nodes.Select(n => ThrottleAsync(() => n.StateAtAsync(at, cancellationToken), cancellationToken))))];
    }

    /// <summary>Warms the caches for all moments, one node at a time, so that user queries are not starved.</summary>
    public async Task WarmUpAsync(CancellationToken cancellationToken)
    {
        foreach (var node in await GetIndexesAsync(cancellationToken))
            await ThrottleAsync(() => node.WarmUpAsync(cancellationToken), cancellationToken);
    }

    /// <summary>Runs a journal read within the concurrency limit, behind the reads that are already queued.</summary>
    public Task ThrottleAsync(Func<Task> read, CancellationToken cancellationToken) => ThrottleAsync(async () =>
    {
        await read();
        return true;
    }, cancellationToken);

    private async Task<T> ThrottleAsync<T>(Func<Task<T>> read, CancellationToken cancellationToken)
    {
        await _readers.WaitAsync(cancellationToken);
        try
        {
            return await Task.Run(read, cancellationToken);
        }
        finally
        {
            _readers.Release();
        }
    }
}
