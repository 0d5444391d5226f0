using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Answers queries for events from a journal file, whether or not an agent is writing it.</summary>
internal static class JournalFile
{
    /// <exception cref="HistoryException">The journal is missing or empty.</exception>
    /// <exception cref="JournalException">The file is not a journal, or is corrupt.</exception>
    public static async IAsyncEnumerable<EventEntry> ReadAsync(
        string path, EventQuery query, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (!File.Exists(path))
            throw new HistoryException($"there is no journal at {path}; name one with --journal");
        await using var history = FeatureJournal.All.FirstOrDefault(journal => query.IsForJournalOf(journal.Events)) is not { } featureJournal
            ? await NodeHistory.OpenAsync(path, cancellationToken)
            : await featureJournal.OpenSiblingAsync(path, cancellationToken)
                ?? throw new HistoryException($"there is no journal of {featureJournal.Title} beside {path}");
        var catalog = history.Events;
        var filter = new EventFilter(query, catalog);
        if (filter.FiltersByPod)
        {
            // If retention has dropped a pod's ADD event, only the state still maps the attachment to the pod.
            foreach (var (attachment, port) in (await history.StateAtAsync((EventBound?)null, cancellationToken)).State.Ports)
                filter.AddAttachment(attachment, port.Request?.Pod);
        }
        await foreach (var e in new EventReader(history.Journal, query, filter).ReadAsync(history.Extent.LastOrdering, cancellationToken))
            yield return EventEntries.Of(e, catalog, query.Payload);
    }
}
