using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>Where journals come from.</summary>
internal interface IJournalOrigin : IDisposable
{
    /// <summary>In a few words, for the page's head.</summary>
    string Name { get; }

    /// <summary>Opens again what has grown since, and what is new.</summary>
    /// <param name="known">The journals that are open; none at first.</param>
    /// <returns>All journals: those that are as they were, and those that are not.</returns>
    Task<JournalsNow> RenewAsync(ImmutableArray<NodeJournal> known, CancellationToken cancellationToken);
}

/// <param name="Missing">The nodes whose journals can't be had, each with the reason.</param>
internal sealed record JournalsNow(ImmutableArray<NodeJournal> Nodes, ImmutableSortedDictionary<NodeName, string> Missing);
