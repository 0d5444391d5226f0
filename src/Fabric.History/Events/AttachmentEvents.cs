using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Finds the events about a pod's interfaces: port events, and the related pool, bridge and flow events.</summary>
/// <remarks>For speed, only the journal range in which the interface existed is searched.</remarks>
internal sealed class AttachmentEvents(INodeJournal journal, EventQuery query, EventFilter filter)
{
    // The flow recorder has its own stream, so an OpenFlow bundle may be recorded up to this many events after the port's last event.
    private const int MaxRecordingLag = 64;

    /// <summary>The newest events that match, at most the query's limit, oldest first.</summary>
    public async Task<IEnumerable<EventEnvelope>> FindAsync(long through, CancellationToken cancellationToken)
    {
        var found = new SortedDictionary<long, EventEnvelope>();
        foreach (var port in await PortsAsync(cancellationToken))
        {
            var inPortStream = new EventCriterion.InStream(port);
            var events = await journal.FindAsync(new EventSearch(inPortStream, Through: through), cancellationToken);
            if (events.IsEmpty)
                continue;
            var related = new EventCriterion.Any([
                inPortStream, new EventCriterion.PayloadContains($"\"{port.Key}\""),
                .. events.Select(e => e.Correlation).Where(c => c != CorrelationId.None).Distinct().Select(c => new EventCriterion.CausedBy(c)),
            ]);
            var last = events[^1].Manifest.StartsWith("detached/", StringComparison.Ordinal) ? events[^1].Ordering + MaxRecordingLag : through;
            foreach (var e in await journal.FindAsync(new EventSearch(related, events[0].Ordering, Math.Min(last, through)), cancellationToken))
            {
                if (filter.Matches(e))
                    found[e.Ordering] = e;
            }
        }
        foreach (var e in await FindFeatureEventsAsync(through, cancellationToken))
            found[e.Ordering] = e;
        return found.Values.TakeLast(query.Limit);
    }

    /// <summary>
    /// Finds the feature events that the pod's CNI ADD waits for, such as policy updates. They can be older than the pod's interface, so the search has no
    /// lower bound.
    /// </summary>
    private async Task<IEnumerable<EventEnvelope>> FindFeatureEventsAsync(long through, CancellationToken cancellationToken)
    {
        if (query.Pod?.Split('/') is not [_, var name])
            return [];
        var criterion = PodEventSearch.Mentioning(name);
        return (await journal.FindAsync(new EventSearch(criterion, Through: through), cancellationToken)).Where(filter.Matches);
    }

    /// <summary>Finds the port streams that match the query, including those of deleted pods.</summary>
    private async Task<IEnumerable<PersistenceId>> PortsAsync(CancellationToken cancellationToken)
    {
        if (query.Pod?.Split('/') is [var ns, var name])
        {
            var criterion = new EventCriterion.AboutObject("Pod", ns, name);
            foreach (var e in await journal.FindAsync(new EventSearch(criterion), cancellationToken))
            {
                if (e.Stream.Kind == Entities.Port.PersistenceKind)
                    filter.AddAttachment(AttachmentId.Parse(e.Stream.Key), new PodRef(ns, name, e.ObjectRef!.Uid));
            }
        }
        else if (query.Container is { } container)
        {
            var criterion = new EventCriterion.InStreamsWithPrefix($"{Entities.Port.PersistenceKind}/{container}");
            foreach (var e in await journal.FindAsync(new EventSearch(criterion), cancellationToken))
                filter.AddAttachment(AttachmentId.Parse(e.Stream.Key), null);
        }
        return filter.Attachments.Select(Entities.Port.Id).ToArray();
    }
}
