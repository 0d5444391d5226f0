using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A feature's part in <c>diff</c>.</summary>
public interface IDiffSource : IContribution
{
    IEnumerable<StateItem> Items(NodeState state, NodeName node);

    /// <summary>Whether an event concerns the item with this <see cref="ToldBy.Subject"/>; null if the event belongs to another feature.</summary>
    bool? IsAbout(IEvent e, string subject);

    /// <summary>The numbers whose changes <c>replay</c> shows. Each state has the same ones.</summary>
    IEnumerable<(string What, int Count)> Counts(NodeState state) => [];
}

/// <summary>The part in <c>diff</c> of a feature whose events are in a journal of its own.</summary>
public interface IJournalDiffSource : IContribution
{
    /// <summary>What differs between two moments of the node's journal, each with the newest event that caused it.</summary>
    Task<IEnumerable<(CauseEntry? Cause, ChangeEntry Change)>> ChangesAsync(NodeHistory node, Moment from, Moment through, CancellationToken cancellationToken);
}
