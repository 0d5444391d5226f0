using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Fabric.Messages;
using PersistenceId = Fabric.Messages.PersistenceId;

namespace Fabric.Actors;

/// <summary>The Akka.Persistence journal plugin: it checksums, appends and replays events, and resolves appends with an unknown outcome.</summary>
/// <remarks>
/// It replaces Akka's AsyncWriteJournal, which answers from the thread pool, through a circuit breaker on the wall clock. Akka creates it by its name
/// in the configuration.
/// </remarks>
public sealed class JournalPlugin : ActorBase
{
    private readonly HostExtension _actors = HostExtension.Of(Context.System);

    protected override bool Receive(object message)
    {
        switch (message)
        {
            case WriteMessages write:
                _ = WriteAsync(write, Self);
                return true;
            case ReplayMessages replay:
                if (_actors.SlotOf(replay.PersistentActor) is { } slot)
                    _ = ReplayAsync(replay, slot, Self);
                return true;
            default:
                return false;
        }
    }

    private async Task WriteAsync(WriteMessages write, IActorRef self)
    {
        // An entity persists the events of one command at a time, as one atomic write.
        var items = write.Messages.OfType<AtomicWrite>().SelectMany(w => (IImmutableList<IPersistentRepresentation>)w.Payload).ToArray();
        try
        {
            await AppendAsync([.. items.Select(i => (NewEvent)i.Payload)]);
            write.PersistentActor.Tell(WriteMessagesSuccessful.Instance, self);
            foreach (var item in items)
                write.PersistentActor.Tell(new WriteMessageSuccess(item, write.ActorInstanceId), item.Sender);
        }
        catch (Exception e)
        {
            write.PersistentActor.Tell(new WriteMessagesFailed(e, items.Length), self);
            foreach (var item in items)
                write.PersistentActor.Tell(new WriteMessageFailure(item, e, write.ActorInstanceId), item.Sender);
        }
    }

    /// <summary>
    /// Returns once the events are written. A record stream only logs facts, and no effect waits for it. If its write fails, this marks a gap
    /// in its history and returns normally.
    /// </summary>
    /// <exception cref="WriteConflictException">Another writer came first.</exception>
    /// <exception cref="JournalException">It is unknown whether the events were written.</exception>
    private async Task AppendAsync(ImmutableArray<NewEvent> events)
    {
        var slot = events[0].Slot;
        var began = slot.Host.Time.GetUtcNow();
        try
        {
            var (after, ordering) = await AppendWithRetryAsync(events, slot);
            for (var i = 0; i < events.Length; i++)
                (events[i].SequenceNr, events[i].Ordering) = (after + i + 1, ordering == 0 ? 0 : ordering + i);
        }
        catch (JournalException e)
        {
            slot.Host.ReportDamage(slot.Id, e);
            if (!slot.Kind.IsRecord)
                throw;
            // The gap begins when the earliest lost event began, which may be before this append.
            slot.Host.OpenGap(slot, events.Select(n => n.Event).OfType<IBackdatedEvent>().Select(p => p.Began).Append(began).Min(), e.Reason);
        }
    }

    /// <returns>The sequence number before the events, and the first event's position in the node journal.</returns>
    private static async Task<(long After, long Ordering)> AppendWithRetryAsync(ImmutableArray<NewEvent> events, EntitySlot slot)
    {
        var (host, journal) = (slot.Host, slot.Kind.Journal);
        var after = slot.SequenceNr;
        var tried = new List<Append>();
        for (var unknownOutcomes = 0; ;)
        {
            // Each attempt has its own commit id, by which it is recognised if it takes effect after its outcome was reported as unknown.
            var append = BuildAppend(events, slot, after);
            tried.Add(append);
            var outcome = await journal.AppendAsync(append, host.Stopping);
            if (outcome is AppendOutcome.Appended appended)
                return OnWritten(append, appended.FirstOrdering);
            if (outcome is AppendOutcome.Unknown { Reason: var reason })
            {
                host.Observer.AppendOutcomeUnknown(slot.Id, reason);
                await Task.Delay(TimeSpan.FromMilliseconds(5 << unknownOutcomes++), host.Time, host.Stopping);
            }
            else
                reason = "the stream has new events of another writer, but they can't be read";
            if (await FirstAfterAsync(slot, after) is not { } first)
            {
                // A conflict without newer events: the other writer has pruned them. Recovery gets the state from its snapshot.
                if (slot.Kind.Shared is not null && outcome is AppendOutcome.Conflict)
                    throw new WriteConflictException(slot.Id);
                if (unknownOutcomes == 0 || unknownOutcomes == host.Options.MaxUnknownOutcomes)
                    throw new JournalException($"append to {slot.Id}", reason, isTransient: true);
            }
            else if (tried.Find(t => t.CommitId == first.CommitId) is { } ownAppend)
                return OnWritten(ownAppend, first.Ordering);
            else if (slot.Kind.IsRecord)
                // This entity wrote the event itself, in an earlier append that it abandoned. Its state already includes the event.
                after = (await journal.ReadHeadAsync(slot.Id, host.Stopping)).LastSequenceNr;
            else
                throw new WriteConflictException(slot.Id);
        }

        (long After, long Ordering) OnWritten(Append append, long ordering)
        {
            if (slot.Kind.Shared is { } shared)
            {
                foreach (var e in append.Events)
                    shared.Origins.OnEvent(e);
            }
            return (append.ExpectedSequenceNr, ordering);
        }
    }

    private static async Task<EventEnvelope?> FirstAfterAsync(EntitySlot slot, long sequenceNr)
    {
        await foreach (var e in slot.Kind.Journal.ReadAsync(slot.Id, sequenceNr + 1, slot.Host.Stopping))
            return e;
        return null;
    }

    private static Append BuildAppend(ImmutableArray<NewEvent> events, EntitySlot slot, long after)
    {
        var (host, shared) = (slot.Host, slot.Kind.Shared);
        var commit = host.NextCommitId();
        var envelopes = ImmutableArray.CreateBuilder<EventEnvelope>(events.Length);
        var durability = shared is null ? Durability.Process : Durability.Synced;
        var texts = ImmutableArray<InternedText>.Empty;
        foreach (var item in events)
        {
            var reading = host.Clock.Next();
            if (reading.ClockStep is { } step)
                host.Observer.ClockStepped(step);
            var origin = shared?.Origins.OriginOf(item.Event);
            envelopes.Add(new EventEnvelope
            {
                Stream = slot.Id,
                SequenceNr = after + envelopes.Count + 1,
                CommitId = commit,
                Hlc = reading.Hlc,
                WallTime = reading.Wall,
                Manifest = host.Catalog.ManifestOf(item.Event, item.Level),
                Correlation = item.Request.Correlation,
                Causation = item.Request.Causation ?? origin?.Cause,
                ObjectRef = item.Request.ObjectRef ?? origin?.Object,
                Crc32C = 0,
                Payload = host.Catalog.Encode(item.Event, item.Level),
                Event = item.Event,
            }.WithChecksum());
            if (item.Event is ISyncedEvent)
                durability = Durability.Synced;
            if (item.Event is IInterningEvent interning)
                texts = texts.AddRange(interning.Texts.Select(t => new InternedText(t.Id, t.Text)));
        }
        return new Append(slot.Id, after, envelopes.MoveToImmutable(), durability, texts);
    }

    private static async Task ReplayAsync(ReplayMessages replay, EntitySlot slot, IActorRef self)
    {
        var (host, journal) = (slot.Host, slot.Kind.Journal);
        var next = replay.FromSequenceNr;
        try
        {
            await host.ReadAsync(slot, async () =>
            {
                // The stream's head (its last sequence number) may be ahead of what was read: another writer appended meanwhile, or events are missing.
                long? last = null;
                for (; last is null || next <= last; last = (await journal.ReadHeadAsync(slot.Id, host.Stopping)).LastSequenceNr)
                {
                    var from = next;
                    await foreach (var e in journal.ReadAsync(slot.Id, from, host.Stopping))
                    {
                        if (e.SequenceNr != next)
                            throw await MissingEventsErrorAsync(slot, next, e.SequenceNr - 1);
                        replay.PersistentActor.Tell(
                            new ReplayedMessage(new Persistent(Decode(e, slot), e.SequenceNr, replay.PersistenceId)), ActorRefs.NoSender);
                        next++;
                    }
                    if (next == from && last is { } end)
                        throw await MissingEventsErrorAsync(slot, next, end);
                }
                // A head behind the cached state means that the store was rolled back, and the cached state is invalid.
                if (slot is { Kind.Shared: not null, Cached: not null } && last < next - 1)
                    throw new PrunedStreamException(slot.Id);
                return next;
            });
            replay.PersistentActor.Tell(new RecoverySuccess(next - 1), self);
        }
        catch (Exception e)
        {
            replay.PersistentActor.Tell(new ReplayMessagesFailure(e), self);
        }
    }

    private static EventEnvelope Decode(EventEnvelope e, EntitySlot slot)
    {
        slot.Host.ObserveTimestamp(e.Stream, e.Hlc);
        if (slot.Host.Catalog.TryDecode(e.Manifest, e.Payload.Span, out var decoded))
        {
            var envelope = e with { Event = decoded };
            slot.Kind.Shared?.Origins.OnEvent(envelope);
            return envelope;
        }
        slot.Host.Observer.ManifestUnknown(e.Stream, e.Manifest, e.SequenceNr);
        throw new UnreadableStreamException($"event {e.SequenceNr} is {e.Manifest}, which this version does not know") { NeedsNewerVersion = true };
    }

    private static async Task<Exception> MissingEventsErrorAsync(EntitySlot slot, long from, long to) =>
        (await slot.Kind.Journal.ReadHeadAsync(slot.Id, slot.Host.Stopping)).SnapshotSequenceNr >= from
            ? new PrunedStreamException(slot.Id)
            : new UnreadableStreamException($"its events {from} to {to} are missing and no snapshot covers them");
}

/// <summary>An event to persist. <see cref="JournalPlugin"/> sets its sequence number and journal position.</summary>
/// <param name="level">The highest format level that all readers of the stream support.</param>
internal sealed class NewEvent(EntitySlot slot, IEvent e, Request request, int level)
{
    public EntitySlot Slot { get; } = slot;

    public IEvent Event { get; } = e;

    /// <summary>The request that led to the event.</summary>
    public Request Request { get; } = request;

    public int Level { get; } = level;

    /// <summary>The sequence number; 0 if the event belongs to a record stream and could not be written.</summary>
    public long SequenceNr { get; set; }

    /// <summary>The position in the node journal.</summary>
    public long Ordering { get; set; }
}

/// <summary>Another writer came first. Nothing was written, and the entity's state is out of date.</summary>
internal sealed class WriteConflictException(PersistenceId stream) : Exception($"another writer has written to {stream}");

/// <summary>This version of the agent can't replay the stream. Retrying does not help.</summary>
internal sealed class UnreadableStreamException(string message) : Exception(message)
{
    /// <summary>Whether the stream is intact, but contains data that only a newer version can read.</summary>
    public bool NeedsNewerVersion { get; init; }
}

/// <summary>Events that recovery builds on are gone. Recover again from the stored snapshot.</summary>
internal sealed class PrunedStreamException(PersistenceId stream) : Exception($"{stream} was pruned while it was read");
