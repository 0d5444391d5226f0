using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.History;

/// <summary>Shows how long each stage of attaching or detaching a pod interface took.</summary>
public sealed class Timelines(NodeHistory history)
{
    private const string Attach = "attach";
    private const string Detach = "detach";

    // The flow recorder has its own stream, so an OpenFlow bundle may be recorded up to this many events after the port's last event.
    private const int MaxRecordingLag = 64;

    /// <returns>Oldest first.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task<ImmutableArray<TimelineAttempt>> ListAttemptsAsync(AttachmentId attachment, CancellationToken cancellationToken)
    {
        var attempts = ImmutableArray.CreateBuilder<TimelineAttempt>();
        var events = new List<RecordedEvent>();
        ObjectRef? pod = null;
        await foreach (var e in history.ReadStreamAsync(Port.Id(attachment), 1, cancellationToken))
        {
            if (StartsAttempt(e.Event) && !(events is [{ Event: PortEvent.AttachmentOrphaned }] && e.Event is PortEvent.DetachRequested))
                await EndAttemptAsync(e.Ordering);
            events.Add(e);
            pod ??= e.Envelope.ObjectRef;
        }
        await EndAttemptAsync(long.MaxValue);
        return [.. attempts.Select(r => r with { Pod = pod })];

        async Task EndAttemptAsync(long next)
        {
            // An attempt whose beginning the journal has dropped has no start to measure from.
            if (events.Count > 0 && StartsAttempt(events[0].Event))
            {
                attempts.Add(BuildAttempt(attachment,
                [
                    .. events, .. await FindBundlesAsync(attachment, events, next, cancellationToken),
                        .. await FindFeatureEventsAsync(events, pod, next, cancellationToken),
                ]));
            }
            events.Clear();
        }
    }

    /// <summary>Finds a request's attachments in the cause chain of its last event; empty if there are none.</summary>
    public async Task<ImmutableArray<AttachmentId>> FindAttachmentsAsync(CorrelationId correlation, CancellationToken cancellationToken)
    {
        var search = new EventSearch(new EventCriterion.CausedBy(correlation), Limit: 1, NewestFirst: true);
        if (await history.FindAsync(search, cancellationToken) is not [var newest])
            return [];
        var chain = await new CauseFinder(history).ExplainEventAsync(newest, cancellationToken);
        return [.. chain.Links.Where(l => l.Entity.Kind == Port.PersistenceKind).Select(l => AttachmentId.Parse(l.Entity.Key)).Distinct()];
    }

    private static bool StartsAttempt(IEvent e) =>
        e is PortEvent.AttachmentRequested or PortEvent.DetachRequested or PortEvent.AttachmentOrphaned;

    private static TimelineAttempt BuildAttempt(AttachmentId attachment, IEnumerable<RecordedEvent> events)
    {
        var all = events.OrderBy(TimeOf).ThenBy(e => e.Ordering).ToList();
        var first = all[0];
        var stages = ImmutableArray.CreateBuilder<TimelineStage>();
        var before = TimeOf(first);
        foreach (var (at, name, ordering, text) in all.SelectMany(StepsOf).OrderBy(s => s.At).ThenBy(s => s.Ordering))
        {
            stages.Add(new TimelineStage(name, (at - TimeOf(first)).TotalMilliseconds, (at - before).TotalMilliseconds, ordering, text));
            before = at;
        }
        return new TimelineAttempt(attachment, null, first.Event is PortEvent.AttachmentRequested ? Attach : Detach,
            all.Select(e => e.Envelope.Correlation).FirstOrDefault(c => c != CorrelationId.None, CorrelationId.None),
            first.Envelope.WallTime, stages.ToImmutable(),
            all.Select(e => e.Event).OfType<PortEvent.AttachmentFailed>().FirstOrDefault() is { } failed ? $"{failed.Stage}: {failed.Message}" : null,
            all.Exists(e => e.Event is PortEvent.AttachmentReady or PortEvent.Detached));
    }

    /// <summary>Each event is one step. AttachmentReady adds two more: when the interface was created, and when the port began forwarding.</summary>
    private static IEnumerable<(DateTimeOffset At, string Name, long Ordering, string Text)> StepsOf(RecordedEvent e)
    {
        var at = TimeOf(e);
        if (e.Event is PortEvent.AttachmentReady ready)
        {
            // The event's timestamp is truncated to milliseconds, so it could precede the steps that it reports.
            if (ready.ForwardingAt > at)
                at = ready.ForwardingAt.Value;
            if (ready.LinkMadeAt is { } created)
                yield return (created, "interface", e.Ordering, $"the pod's interface is complete: ifindex {ready.PodIfIndex}");
            if (ready.ForwardingAt is { } forwarding)
                yield return (forwarding, "port", e.Ordering, "Open vSwitch has opened the port and confirmed its flows");
        }
        yield return (at, NameOf(e.Event), e.Ordering, e.Event.Describe());
    }

    /// <summary>Finds the events that features (such as network policy) recorded about the pod during one attempt.</summary>
    /// <param name="next">The journal position at which the next attempt begins.</param>
    private async Task<IEnumerable<RecordedEvent>> FindFeatureEventsAsync(
        List<RecordedEvent> events, ObjectRef? pod, long next, CancellationToken cancellationToken)
    {
        if (pod is null)
            return [];
        var search = new EventSearch(PodEventSearch.Mentioning(pod.Name), events[0].Ordering, Math.Min(next - 1, events[^1].Ordering));
        return (await history.FindAsync(search, cancellationToken))
            .Where(e => e.Event is IPodEvent change && change.IsAbout($"{pod.Namespace}/{pod.Name}")).Select(e => e.Narrow($"{pod.Namespace}/{pod.Name}"));
    }

    /// <summary>The OpenFlow bundles that changed the attachment's flows during these events or shortly after.</summary>
    /// <param name="next">The journal position at which the next attempt begins.</param>
    private async Task<List<RecordedEvent>> FindBundlesAsync(
        AttachmentId attachment, List<RecordedEvent> events, long next, CancellationToken cancellationToken)
    {
        var bundles = new List<RecordedEvent>();
        var cause = (ulong)CookieCause.Of(Port.Id(attachment)).Id;
        var flows = await history.ListStreamsAsync($"{FlowRecorder.PersistenceKind}/", cancellationToken);
        foreach (var stream in flows)
        {
            await foreach (var e in history.ReadForwardAsync(stream, events[0].Ordering, cancellationToken))
            {
                if (e.Ordering >= next || e.Ordering > events[^1].Ordering + MaxRecordingLag)
                    break;
                if (e.Event is FlowEvent.FlowsChanged changed && await HasFlowOfAsync(changed, cause, cancellationToken))
                    bundles.Add(e);
            }
        }
        return bundles;
    }

    private async Task<bool> HasFlowOfAsync(FlowEvent.FlowsChanged changed, ulong cause, CancellationToken cancellationToken)
    {
        var texts = await history.Journal.ReadTextsAsync([.. changed.Added, .. changed.Removed], cancellationToken);
        return texts.Values.Any(t => Flow.TryParse(t, out var flow, out _) && Entities.Cookie.TryRead(flow.Cookie, out var cookie)
            && cookie.OwnerId == cause);
    }

    // Use the time at which the switch confirmed a bundle, because its event is written later.
    private static DateTimeOffset TimeOf(RecordedEvent e) => e.Event is FlowEvent.FlowsChanged changed ? changed.ConfirmedAt : e.Envelope.WallTime;

    private static string NameOf(IEvent e) => e switch
    {
        PortEvent.AttachmentRequested or PortEvent.DetachRequested => "requested",
        PortEvent.AddressAssigned => "address",
        PortEvent.OfPortAssigned => "ofport",
        PortEvent.AttachmentReady => "ready",
        PortEvent.MacChanged => "MAC changed",
        PortEvent.LinkRepaired => "repaired",
        PortEvent.AttachmentChanged => "changed",
        PortEvent.AttachmentFailed => "failed",
        PortEvent.AttachmentOrphaned => "orphaned",
        PortEvent.PortUnplumbed => "removed",
        PortEvent.DetachDelayed => "delayed",
        PortEvent.DetachRetried => "tried again",
        PortEvent.AllocationReleased => "given back",
        PortEvent.Detached => "detached",
        FlowEvent.FlowsChanged => "flows confirmed",
        _ => PodEventSearch.StageOf(e) ?? "other",
    };
}

/// <summary>One attempt to attach or to detach a pod's interface, from the request to its end.</summary>
/// <param name="Operation"><c>attach</c> or <c>detach</c>.</param>
/// <param name="Failure">Why it failed; null if it did not.</param>
/// <param name="IsFinished">False if the attempt was still in progress at the journal's end.</param>
public sealed record TimelineAttempt(AttachmentId Attachment, ObjectRef? Pod, string Operation, CorrelationId Correlation, DateTimeOffset Began,
    ImmutableArray<TimelineStage> Stages, string? Failure, [property: JsonPropertyName("isOver")] bool IsFinished)
{
    /// <summary>From the request to the last stage.</summary>
    public double Milliseconds => Stages[^1].Milliseconds;
}

/// <summary>A stage that an attempt reached.</summary>
/// <param name="Milliseconds">Since the request.</param>
/// <param name="DurationMs">Milliseconds since the stage before.</param>
public sealed record TimelineStage(string Name, double Milliseconds, [property: JsonPropertyName("took")] double DurationMs, long Ordering, string Text);
