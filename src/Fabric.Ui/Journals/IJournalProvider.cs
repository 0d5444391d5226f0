using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>A provider of node journals: files or a running cluster.</summary>
internal interface IJournalProvider : IDisposable
{
    /// <summary>A short description for the page header.</summary>
    string Name { get; }

    /// <summary>Reopens the journals that have grown, and opens new ones.</summary>
    /// <param name="opened">The journals that are open; none at first.</param>
    /// <returns>All journals, both unchanged and reopened.</returns>
    Task<CurrentJournals> RefreshAsync(ImmutableArray<NodeJournal> opened, CancellationToken cancellationToken);
}

/// <param name="Missing">The nodes whose journals are unavailable, each with the reason.</param>
internal sealed record CurrentJournals(ImmutableArray<NodeJournal> Nodes, ImmutableSortedDictionary<NodeName, string> Missing);
