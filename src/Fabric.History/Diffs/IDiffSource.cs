using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Lets a feature add its state to <c>fabric diff</c>.</summary>
public interface IDiffSource : IContribution
{
    IEnumerable<StateItem> Items(NodeState state, NodeName node);

    /// <summary>Whether an event concerns the item with this <see cref="CauseSelector.Subject"/>; null if the event belongs to another feature.</summary>
    bool? IsAbout(IEvent e, string subject);

    /// <summary>The counters whose changes <c>fabric replay</c> shows. Every state must yield the same counters.</summary>
    IEnumerable<(string Label, int Count)> Counts(NodeState state) => [];
}

/// <summary>Lets a feature with its own journal add changes to <c>fabric diff</c>.</summary>
public interface IJournalDiffSource : IContribution
{
    /// <summary>The feature's changes between two moments of the node journal, each with the newest event that caused it.</summary>
    Task<IEnumerable<(CauseEntry? Cause, ChangeEntry Change)>> ChangesAsync(NodeHistory node, Moment from, Moment through, CancellationToken cancellationToken);
}
