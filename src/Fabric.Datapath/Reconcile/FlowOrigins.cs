using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Tracks the event that last changed the flows of each owner (a port, tunnel or other entity), so that programmed flows are recorded with their cause.
/// </summary>
/// <remarks>
/// <see cref="NodeProjection"/> updates it in memory. Look up causes at the time you read the state, because later they may belong to a newer state. Lives
/// on the event loop.
/// </remarks>
public sealed class FlowOrigins(IEnumerable<CauseRule> rules)
{
    /// <summary>The limit on individually tracked owners. The flows of a larger change are all attributed to the feature's last event.</summary>
    private const int MaxRecent = 10_000;

    private readonly CauseRule[] _rules = [.. rules];
    private readonly Dictionary<PersistenceId, EventCause> _byOwner = [];

    /// <summary>The cause of each recent change to a feature's flows, by owner.</summary>
    private readonly Dictionary<PersistenceId, (EventCause Cause, long Ordering)> _recent = [];

    /// <summary>For each owner kind, the last event of the feature that it belongs to.</summary>
    private readonly Dictionary<string, EventCause> _byKind = new(StringComparer.Ordinal);

    /// <summary>The agent's last start, or a later loss of Open vSwitch. It is the cause of a full resynchronization.</summary>
    public EventCause ResyncCause { get; private set; } = EventCause.None;

    /// <summary>The journal position up to which all events are programmed. These events can't be the cause of later changes to a feature's flows.</summary>
    public long ProgrammedThrough { get; set; }

    public void Apply(NodeState before, NodeState after, EventEnvelope envelope, IEvent e)
    {
        switch (e)
        {
            case PortEvent:
                ApplyPort(before, after, envelope);
                break;
            case TunnelEvent or BridgeEvent.BridgeConfigured:
                _byOwner[envelope.Stream] = ToCause(envelope);
                break;
            case IObservedEvent observed when Array.Find(_rules, r => r.StreamKind == observed.Source.Kind) is { } rule:
                ApplyFeature(rule, observed, after, ToCause(envelope));
                break;
            case NetworkEvent network:
                _byOwner[FlowPlan.OwnerOf(network.Network)] = ToCause(envelope);
                break;
            case NodeEvent.AgentStarted or NodeEvent.SwitchLost:
                ResyncCause = ToCause(envelope);
                break;
        }
    }

    /// <summary>Why the flows of these entities changed together: the cause of the first one that has a cause.</summary>
    public EventCause CauseOf(IReadOnlyCollection<PersistenceId> owners)
    {
        foreach (var owner in owners)
        {
            var recent = _recent.GetValueOrDefault(owner) is var (recentCause, ordering) && ordering > ProgrammedThrough ? recentCause : null;
            if ((recent ?? _byOwner.GetValueOrDefault(owner) ?? _byKind.GetValueOrDefault(owner.Kind)) is { } cause)
                return cause;
        }
        return owners.Count > 0 && owners.All(o => _rules.Any(r => r.StreamKind is null && r.OwnerKinds.Contains(o.Kind))) ? EventCause.None : ResyncCause;
    }

    /// <summary>Finds the owners of flows by their cookies. Only recently changed owners are known.</summary>
    public IEnumerable<PersistenceId> OwnersOf(IEnumerable<ulong> cookies)
    {
        var ownerIds = cookies.Select(c => Cookie.TryRead(c, out var cookie) ? (long)cookie.OwnerId : 0).ToHashSet();
        return ownerIds.Count == 0 ? [] : _byOwner.Keys.Concat(_recent.Keys).Where(o => ownerIds.Contains(CookieCause.Of(o).Id));
    }

    /// <summary>Tracks the cause for each owner, because one OpenFlow bundle may combine the changes of several events.</summary>
    private void ApplyFeature(CauseRule rule, IObservedEvent e, NodeState after, EventCause cause)
    {
        _byOwner[e.Source] = cause;
        foreach (var kind in rule.OwnerKinds)
            _byKind[kind] = cause;
        var owners = rule.AffectedOwners(e, after).Distinct().Take(MaxRecent).ToArray();
        if (_recent.Count + owners.Length >= MaxRecent)
            _recent.Clear();
        foreach (var owner in owners.Length < MaxRecent ? owners : [])
            _recent[owner] = (cause, after.Ordering);
    }

    private void ApplyPort(NodeState before, NodeState after, EventEnvelope envelope)
    {
        var attachment = AttachmentId.Parse(envelope.Stream.Key);
        var exists = after.Ports.TryGetValue(attachment, out var port);
        if ((port?.IsDesired ?? false) != (before.Ports.GetValueOrDefault(attachment)?.IsDesired ?? false))
            _byOwner[envelope.Stream] = ToCause(envelope);
        else if (!exists)
            _byOwner.Remove(envelope.Stream);
    }

    private static EventCause ToCause(EventEnvelope e) => new(e.Correlation, new Causation(e.Stream, e.SequenceNr));
}

/// <summary>Defines which events cause a feature's flows.</summary>
/// <param name="StreamKind">The kind of the feature's event stream. Null if its events are in another journal, so its flows have no cause here.</param>
/// <param name="OwnerKinds">The kinds of its flows' owners.</param>
/// <param name="AffectedOwners">The owners that an event changes, given the state after it. Any other owner has the stream's last event as its cause.</param>
public sealed record CauseRule(string? StreamKind, ImmutableArray<string> OwnerKinds, Func<IEvent, NodeState, IEnumerable<PersistenceId>> AffectedOwners);

/// <summary>The cause that an event is recorded with: the correlation of the request, and the event that led to it.</summary>
public sealed record EventCause(CorrelationId Correlation, Causation? Causation)
{
    public static EventCause None { get; } = new(CorrelationId.None, null);
}
