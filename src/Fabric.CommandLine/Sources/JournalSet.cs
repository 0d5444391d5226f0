using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>The journals of one or several nodes, opened together and read as of one time.</summary>
public sealed class JournalSet : IAsyncDisposable
{
    private readonly List<NodeHistory> _histories = [];

    public IReadOnlyList<NodeHistory> Histories => _histories;

    public ImmutableArray<PastNode> Nodes { get; private set; } = [];

    public ImmutableArray<TracedNode> TracedNodes { get; private set; } = [];

    public IReadOnlyDictionary<NodeName, NodeHistory> ByNode => Nodes.Zip(_histories).ToDictionary(p => p.First.Name, p => p.Second);

    public static async Task<JournalSet> OpenAsync(IEnumerable<string> paths, CancellationToken cancellationToken)
    {
        var set = new JournalSet();
        try
        {
            foreach (var path in paths)
                set._histories.Add(await NodeHistory.OpenAsync(path, cancellationToken));
            return set;
        }
        catch
        {
            await set.DisposeAsync();
            throw;
        }
    }

    /// <exception cref="CommandException">An event number was given for several journals. It means a different time in each.</exception>
    public void RequireCommonTime(EventBound? at)
    {
        if (at?.Ordering is not null && _histories.Count > 1)
            throw new CommandException(ExitCode.Usage, $"{at} is the number of an event in one journal: with several journals, give a time");
    }

    /// <exception cref="CommandException">An event number was given for several journals, or two journals belong to the same node.</exception>
    public async Task LoadStateAtAsync(EventBound? at, CancellationToken cancellationToken)
    {
        RequireCommonTime(at);
        foreach (var history in _histories)
        {
            var moment = await history.FindMomentAsync(at, cancellationToken);
            var node = await PastNode.ReadAsync(history, moment, new FlowTexts(history), cancellationToken);
            if (Nodes.Any(n => n.Name == node.Name))
                throw new CommandException(ExitCode.Usage, $"{history.Path} is a second journal of {node.Name}: give one for each node");
            Nodes = Nodes.Add(node);
            TracedNodes = TracedNodes.Add(new TracedNode(node.Name, moment.Ordering, moment.Time, moment.Gap));
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var history in _histories)
            await history.DisposeAsync();
    }
}
