using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>All nodes' pasts, made once for all who look.</summary>
/// <remarks>Any thread.</remarks>
internal sealed class ClusterPast(JournalSource journals)
{
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>Reading hundreds of journals at once would take no less time, and keep the first picture waiting.</summary>
    private readonly SemaphoreSlim _readers = new(Environment.ProcessorCount);

    private readonly SharedDecoder _decoder = new();
    private ImmutableArray<NodePast> _nodes = [];
    private ImmutableArray<NodeJournal> _of = [];

    public JournalSource Journals => journals;

    /// <summary>The nodes by name, which are known before anything is read.</summary>
    public ImmutableArray<NodeName> Names => [.. journals.Nodes.Select(n => n.Node)];

    /// <summary>The nodes with the journals as they are now.</summary>
    public async Task<ImmutableArray<NodePast>> NodesAsync(CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            if (_of == journals.Nodes)
                return _nodes;
            var now = journals.Nodes;
            var known = _nodes.ToDictionary(n => n.Node);
            _nodes = [.. await Task.WhenAll(now.Select(j => known.GetValueOrDefault(j.Node) is { } old && old.Journal == j ? Task.FromResult(old)
                : InTurnAsync(() => NodePast.ReadAsync(j, _decoder, known.GetValueOrDefault(j.Node), cancellationToken), cancellationToken)))];
            _of = now;
            return _nodes;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>The nodes' states at a moment, in the nodes' order; null where a journal does not know it.</summary>
    public async Task<ImmutableArray<(NodePast Node, PastState? State)>> AtAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        var nodes = await NodesAsync(cancellationToken);
        return [.. nodes.Zip(await Task.WhenAll(nodes.Select(n => InTurnAsync(() => n.AtAsync(at, cancellationToken), cancellationToken))))];
    }

    /// <summary>Makes questions about any moment quick, one node after the other, so that those who look meanwhile get their answers.</summary>
    public async Task PrepareAsync(CancellationToken cancellationToken)
    {
        foreach (var node in await NodesAsync(cancellationToken))
            await InTurnAsync(() => node.PrepareAsync(cancellationToken), cancellationToken);
    }

    /// <summary>Reads a journal after the reads that were asked for earlier.</summary>
    public Task InTurnAsync(Func<Task> read, CancellationToken cancellationToken) => InTurnAsync(async () =>
    {
        await read();
        return true;
    }, cancellationToken);

    private async Task<T> InTurnAsync<T>(Func<Task<T>> read, CancellationToken cancellationToken)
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
