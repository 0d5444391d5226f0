using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>One node's journal (event log), readable up to its last event at the time it was opened.</summary>
/// <param name="Folder">The temporary folder of a fetched copy, deleted on disposal; null if this object does not own the file.</param>
internal sealed record NodeJournal(NodeName Node, NodeHistory History, string? Folder) : IAsyncDisposable
{
    /// <summary>When the node was deleted or its next journal began; null otherwise. The web UI ignores this journal from then on.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>When this journal took over from the node's previous one; null if there is none.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Distinguishes the journals of a reinstalled node. It stays the same when one is reopened with more events.</summary>
    public string InstallationId { get; init; } = "";

    public (NodeName, string) Key => (Node, InstallationId);

    /// <summary>Sets the time ranges of one node's journals so that they don't overlap.</summary>
    /// <param name="journals">Oldest first.</param>
    public static IEnumerable<NodeJournal> AssignTimeRanges(IReadOnlyList<NodeJournal> journals) => journals.Select((journal, i) => journal with
    {
        Since = i > 0 ? journal.History.Extent.FirstTime : null,
        Until = i + 1 < journals.Count ? new[] { journal.Until, journals[i + 1].History.Extent.FirstTime }.Min() : journal.Until,
    });

    /// <param name="at">Null for the newest moment.</param>
    public bool Covers(DateTimeOffset? at) => !(Until <= (at ?? DateTimeOffset.MaxValue)) && !(Since > at);

    /// <exception cref="HistoryException">There is no such file, or it has no event.</exception>
    /// <exception cref="Fabric.Actors.JournalException">The file is not a journal, or is damaged.</exception>
    public static async Task<NodeJournal> OpenAsync(string path, string? folder, CancellationToken cancellationToken)
    {
        var history = await NodeHistory.OpenAsync(path, cancellationToken);
        try
        {
            await foreach (var e in history.Journal.ReadAllAsync(history.Extent.LastOrdering, cancellationToken))
            {
                if (NodeName.TryParse(e.CommitId.Writer, null, out var node))
                    return new NodeJournal(node, history, folder);
            }
            throw new HistoryException($"the journal at {path} has no node name in its last event");
        }
        catch
        {
            await history.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await History.DisposeAsync();
        if (Folder is not null && Directory.Exists(Folder))
            Directory.Delete(Folder, recursive: true);
    }
}
