using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Decides which events match a query. It must see them in journal order, because it learns from them which ports belong to a pod.</summary>
/// <remarks>Not thread-safe.</remarks>
public sealed class EventFilter(EventQuery query, EventCatalog catalog)
{
    private const string PortKind = "port";

    private readonly HashSet<AttachmentId> _attachments = [];
    private readonly HashSet<CorrelationId> _correlations = [];
    private readonly HashSet<string> _pods = query.Pod is { } queriedPod ? [queriedPod] : [];

    /// <summary>Whether the query is about a pod's interfaces, which the filter has to learn from events.</summary>
    public bool FiltersByPod => query.Pod is not null || query.Container is not null;

    /// <summary>The interfaces that the query is about, as far as they are known.</summary>
    public IReadOnlySet<AttachmentId> Attachments => _attachments;

    /// <summary>The conditions of the query that don't depend on a pod or container.</summary>
    public EventCriterion Criterion { get; } = CriterionOf(query);

    /// <summary>Registers an attachment that matches the query. Needed because retention may have dropped the event that names its pod.</summary>
    public void AddAttachment(AttachmentId attachment, PodRef? pod)
    {
        if (!IsSubject(attachment, pod))
            return;
        _attachments.Add(attachment);
        if (pod is not null)
            _pods.Add($"{pod}");
    }

    /// <summary>Returns whether the event matches, and remembers its port and correlation id for matching later events.</summary>
    public bool Matches(EventEnvelope e) =>
        (!FiltersByPod || MatchesSubject(e)) && Criterion.Matches(e) && !IsBefore(e, query.Since) && !IsAfter(e, query.Until);

    /// <summary>Whether the event precedes the bound. Uses the hybrid logical clock (HLC), which unlike the wall clock never goes back.</summary>
    public static bool IsBefore(EventEnvelope e, EventBound? bound) =>
        bound is not null && (bound.Ordering is { } o ? e.Ordering < o : e.Hlc.Time < bound.Time);

    private static bool IsAfter(EventEnvelope e, EventBound? bound) =>
        bound is not null && (bound.Ordering is { } o ? e.Ordering > o : e.Hlc.Time > bound.Time);

    private static EventCriterion.All CriterionOf(EventQuery query)
    {
        var all = new List<EventCriterion>();
        if (query.Entity is { } entity)
            all.Add(new EventCriterion.InStream(entity));
        if (query.Correlation is { } correlation)
            all.Add(new EventCriterion.CausedBy(correlation));
        if (query.Kind is { } kind)
            all.Add(OfKind(kind));
        if (query.Node is { } node)
        {
            all.Add(new EventCriterion.Any(
                new EventCriterion.InStream(new PersistenceId("tunnel", node.Value)), new EventCriterion.InStream(new PersistenceId("node", node.Value)),
                new EventCriterion.All(new EventCriterion.OfKind("observed"), new EventCriterion.PayloadContains($"\"node\":\"{node}\""))));
        }
        return new EventCriterion.All([.. all]);
    }

    private static EventCriterion OfKind(string kind)
    {
        if (InstalledFeatures.Of<FeatureEvents>().FirstOrDefault(f => f.StreamKind == kind && f.SeparateCatalog is null) is { } feature)
            return new EventCriterion.InStreamsWithPrefix(feature.StreamPrefix);
        return EventQuery.StreamKinds.Contains(kind) ? new EventCriterion.OfKind(kind) : EventNames.Named(kind);
    }

    private bool MatchesSubject(EventEnvelope e)
    {
        if (e.Stream.Kind == PortKind && AttachmentId.TryParse(e.Stream.Key, null, out var port))
            return MatchesPort(e, port);
        // Events of pools and bridges name the attachment. Other events match by the request that caused them.
        return Decode(e) switch
        {
            PoolEvent.AddressAllocated a => _attachments.Contains(a.Attachment),
            PoolEvent.AddressReleased a => _attachments.Contains(a.Attachment),
            BridgeEvent.OfPortTaken o => _attachments.Contains(o.Attachment),
            BridgeEvent.OfPortFreed o => _attachments.Contains(o.Attachment),
            IPodEvent podEvent => _pods.Any(podEvent.IsAbout),
            _ => _correlations.Contains(e.Correlation),
        };
    }

    private bool MatchesPort(EventEnvelope e, AttachmentId port)
    {
        if (!_attachments.Contains(port))
        {
            var pod = query.Pod is not null && Decode(e) is PortEvent.AttachmentRequested requested ? requested.Pod : null;
            if (!IsSubject(port, pod))
                return false;
            _attachments.Add(port);
        }
        if (e.Correlation != CorrelationId.None)
            _correlations.Add(e.Correlation);
        return true;
    }

    private bool IsSubject(AttachmentId attachment, PodRef? pod) =>
        (query.Pod is null || pod?.ToString() == query.Pod)
        && (query.Container is not { } container || attachment.Container.Value.StartsWith(container, StringComparison.Ordinal));

    private IEvent? Decode(EventEnvelope e) =>
        e.Event ?? (catalog.TryDecode(e.Manifest, e.Payload.Span, out var decoded) ? decoded : null);
}
