using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Follows causation links from an event, entity or flow back to the original request.</summary>
/// <remarks>
/// Each step is one indexed lookup, however long the journal is. Cluster events are read from this node's copies. The journal interns flow texts and owner
/// ids (it stores each once), and knows which event last did so. An ordering is an event's position in the journal.
/// </remarks>
public sealed class CauseFinder(NodeHistory history)
{
    /// <summary>Returns the cause chain of an event.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public Task<CauseChain> ExplainEventAsync(RecordedEvent e, CancellationToken cancellationToken) => FollowAsync(e, cause => cause, cancellationToken);

    /// <param name="narrow">Gives the part of each event that is to be shown.</param>
    private async Task<CauseChain> FollowAsync(RecordedEvent e, Func<IEvent, IEvent> narrow, CancellationToken cancellationToken)
    {
        var links = ImmutableArray.CreateBuilder<CauseLink>();
        for (var next = e; ;)
        {
            links.Add(CauseLink.Of(next.Event is IBatchEvent ? next with { Event = narrow(next.Event) } : next));
            if (next.Envelope.Causation is not { } cause)
                return new CauseChain(links.ToImmutable(), null);
            if (await FindAsync(cause, cancellationToken) is not { } found)
                return new CauseChain(links.ToImmutable(), MissingMessage(cause));
            next = found;
        }
    }

    /// <summary>Returns the cause chain of an entity's last event up to a moment; empty if there is none.</summary>
    public async Task<CauseChain> ExplainEntityAsync(PersistenceId entity, Moment moment, CancellationToken cancellationToken)
    {
        await foreach (var e in history.ReadBackwardAsync(entity, moment.Ordering, cancellationToken))
            return await ExplainEventAsync(e, cancellationToken);
        return CauseChain.Empty;
    }

    /// <summary>Why a flow was on the bridge at a moment.</summary>
    /// <param name="flow">
    /// A flow that was programmed at that moment, in the format of <see cref="Fabric.Ovs.OpenFlow.Flow.ToString"/>.
    /// </param>
    /// <param name="state">The node's state at the moment.</param>
    public async Task<FlowCause> ExplainFlowAsync(string flow, ulong cookie, NodeState state, CancellationToken cancellationToken)
    {
        var owner = await OwnerOfAsync(cookie, cancellationToken);
        var ownerEvent = owner is { } id ? await FindOwnerEventAsync(id, state.Ordering, cancellationToken) : null;
        var programmed = await FindBundleAsync(InternedText.Of(flow).Id, ownerEvent?.Ordering ?? 0, state, cancellationToken);
        return new FlowCause(flow, owner, FlowOwners.DisplayName(state, owner), await ChainAsync(flow, programmed, ownerEvent, owner, cancellationToken));
    }

    /// <summary>Finds the entity that owns a flow cookie; null if the cookie is not Fabric's or not in the journal.</summary>
    public async Task<PersistenceId?> OwnerOfAsync(ulong cookie, CancellationToken cancellationToken)
    {
        if (!Cookie.TryRead(cookie, out var parsed))
            return null;
        var id = (long)parsed.OwnerId;
        foreach (var feature in InstalledFeatures.Of<IFlowOwner>().Where(f => f.Kind == parsed.Kind))
        {
            if ((await feature.UnrecordedOwnersAsync(history, cancellationToken)).Where(s => CookieCause.Of(s).Id == id).ToList() is [var unrecordedOwner, ..])
                return unrecordedOwner;
        }
        var texts = await history.Journal.ReadTextsAsync([id], cancellationToken);
        return texts.TryGetValue(id, out var text) && text.StartsWith(CookieCause.Prefix, StringComparison.Ordinal)
            && PersistenceId.TryParse(text.AsSpan(CookieCause.Prefix.Length), null, out var owner) ? owner : null;
    }

    /// <summary>
    /// Builds a flow's cause chain.
    /// An OpenFlow bundle can hold flows of many entities, but records only the first entity's event as its cause. For the other flows, the chain continues
    /// with their owner's event.
    /// </summary>
    private async Task<CauseChain> ChainAsync(
        string flow, RecordedEvent? programmed, RecordedEvent? ownerEvent, PersistenceId? owner, CancellationToken cancellationToken)
    {
        var feature = owner is { } id ? FlowOwners.FeatureOf(id) : null;
        if (programmed is null)
        {
            return ownerEvent is null
                ? CauseChain.Empty with { Missing = "the journal no longer has the events that led to it" }
                : await FollowAsync(ownerEvent, Narrow, cancellationToken);
        }
        var isCausedByOwner = programmed.Envelope.Causation is { } cause && (cause.Stream == owner || cause.Stream == ownerEvent?.Envelope.Stream);
        return isCausedByOwner || ownerEvent is null
            ? await FollowAsync(programmed, Narrow, cancellationToken)
            : (await FollowAsync(ownerEvent, Narrow, cancellationToken)).Prepend(programmed);

        IEvent Narrow(IEvent batch) => feature?.NarrowToFlow(batch, flow) is { } part && !ReferenceEquals(part, batch) ? part
            : ((IBatchEvent)batch).Narrow($"{owner}");
    }

    /// <summary>Finds the event that an entity's flows derive from: the one that interned the text of its <see cref="CookieCause"/>.</summary>
    private async Task<RecordedEvent?> FindOwnerEventAsync(PersistenceId owner, long through, CancellationToken cancellationToken)
    {
        var cause = CookieCause.Of(owner).Id;
        var orderings = await history.TextOrderingsAsync([cause], cancellationToken);
        if (orderings.TryGetValue(cause, out var newest) && newest <= through
            && await history.ReadEventAsync(newest, cancellationToken) is { } e && InternsCause(e))
            return e;
        // The text was interned again later, or in one append with other events: search the entity's own events backwards.
        foreach (var stream in await StreamsOfAsync(owner, cancellationToken))
        {
            await foreach (var earlier in history.ReadBackwardAsync(stream, through, cancellationToken))
            {
                if (InternsCause(earlier))
                    return earlier;
            }
        }
        return null;

        bool InternsCause(RecordedEvent e) => e.Event is not FlowEvent and IInterningEvent interning && interning.Texts.Any(t => t.Id == cause);
    }

    private async Task<IEnumerable<PersistenceId>> StreamsOfAsync(PersistenceId owner, CancellationToken cancellationToken)
    {
        if (FlowOwners.FeatureOf(owner) is { } feature)
            return await feature.StreamsOfAsync(history, owner, cancellationToken);
        // A virtual network has no stream of its own on a node. Its events are in the NodeNetworks stream.
        if (owner.Kind == FlowOwners.NetworkKind)
            return await history.ListStreamsAsync($"{NodeNetworks.PersistenceKind}/", cancellationToken);
        return [owner];
    }

    /// <summary>Finds the OpenFlow bundle that added a flow: the last one that interned its text, or an earlier one if that is newer than the state.</summary>
    private async Task<RecordedEvent?> FindBundleAsync(long flow, long since, NodeState state, CancellationToken cancellationToken)
    {
        var orderings = await history.TextOrderingsAsync([flow], cancellationToken);
        if (!orderings.TryGetValue(flow, out var newest))
            return null;
        if (newest <= state.Ordering)
            return await history.ReadEventAsync(newest, cancellationToken) is { } e && AddsFlow(e) ? e : null;
        if (state.Bridge.Configured is not { } bridge)
            return null;
        await foreach (var e in history.ReadForwardAsync(FlowRecorder.Id(bridge.Bridge), since, cancellationToken))
        {
            if (e.Ordering > state.Ordering)
                break;
            if (AddsFlow(e))
                return e;
        }
        return null;

        bool AddsFlow(RecordedEvent e) =>
            e.Event is FlowEvent.FlowsChanged changed && changed.Added.Contains(flow)
            || e.Event is FlowEvent.HistoryGap gap && gap.Programmed.Contains(flow);
    }

    private async Task<RecordedEvent?> FindAsync(Causation cause, CancellationToken cancellationToken) =>
        await history.ReadEventAsync(cause.Stream, cause.SequenceNr, cancellationToken) ?? await history.FindLocalCopyAsync(cause, cancellationToken);

    private string MissingMessage(Causation cause) => history.Extent.DroppedThrough > 0
        ? $"{cause.Stream} #{cause.SequenceNr} led to it, but this journal does not have that event: it is complete after "
            + $"#{history.Extent.DroppedThrough}"
        : $"{cause.Stream} #{cause.SequenceNr} led to it, but this journal has no copy of that event";
}

/// <summary>Why a flow was on the bridge.</summary>
/// <param name="Flow">As the journal has it: a line of <c>ovs-ofctl dump-flows</c> without statistics.</param>
/// <param name="Owner">The entity that owns the flow; null if the cookie matches none in the journal.</param>
/// <param name="OwnerName">The owner's display name: <c>pod default/web-0</c>, <c>peer node-b</c>.</param>
/// <param name="Chain">From the OpenFlow bundle that programmed the flow back to the request.</param>
public sealed record FlowCause(string Flow, PersistenceId? Owner, string OwnerName, CauseChain Chain);
