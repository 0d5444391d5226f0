using System.Collections.Immutable;
using Akka.Actor;
using Fabric.Messages;

namespace Fabric.Actors;

// Handles streams that other agents also read and write.
internal sealed partial class EntityActor<TState>
{
    private const int MaxAttempts = 10;

    /// <summary>Requeues the request for a new actor, whose recovery replays the events that other agents have written.</summary>
    private void RefreshAndRequeue(Request request)
    {
        slot.Unhandled.Add(new Envelope(request, Sender));
        StopAndCacheState(stopReason: null);
    }

    /// <summary>Requeues the current command for the next actor, or fails it if the retry limit is reached.</summary>
    private void RetryCommand(Request request)
    {
        if (request.Attempts == MaxAttempts)
            Reply(new AskResult.Unavailable($"{slot.Id}: the cluster store reported a write conflict {MaxAttempts} times in a row"));
        else
            slot.Unhandled.Add(new Envelope(request with { Attempts = request.Attempts + 1 }, _current!.Value.Sender));
        _current = null;
    }

    /// <summary>Stops. The next actor begins with this one's state and recovers newer events.</summary>
    /// <param name="stopReason">The reply for callers that are still waiting for this actor.</param>
    private void StopAndCacheState(AskResult.Unavailable? stopReason)
    {
        slot.Cached = new CachedState(_state, slot.SequenceNr, _lastCorrelation);
        slot.MarkStopping(stopReason, resumesAfter: TimeSpan.Zero);
        Context.Stop(Self);
    }

    /// <summary>Checks that all agents support the format level (event schema version) of these events. If not, it replies Unavailable.</summary>
    /// <remarks>A reader that met an event which it does not know would stop following the stream.</remarks>
    /// <param name="level">The highest format level that may be written.</param>
    private bool CheckFormatLevel(ImmutableArray<IEvent> events, out int level)
    {
        var maxLevel = level = shared!.EventLevel(events.Aggregate(_state, entity.Evolve));
        if (events.FirstOrDefault(e => _host.Catalog.LevelOf(e) > maxLevel) is not { } tooNew)
            return true;
        Reply(new AskResult.Unavailable($"{slot.Id}: {_host.Catalog.ManifestOf(tooNew)} has event level {_host.Catalog.LevelOf(tooNew)} and only "
            + $"level {maxLevel} is written until the cluster's upgrade is final (fabric upgrade finalize)"));
        return false;
    }

    private AskResult.Unavailable WriteFailure(Exception cause) => shared is null
        ? new($"the journal of {slot.Id} can't be written: {cause.Message}")
        : new($"{slot.Id}: {(cause as JournalException)?.Reason ?? cause.Message}") { IsStoreFault = cause is JournalException };

    private AskResult.Unavailable ReadFailure(Exception reason) => shared is null
        ? new($"{slot.Id} can't be recovered: {reason.Message}")
        : new($"{slot.Id} can't be read: {(reason as JournalException)?.Reason ?? reason.Message}")
        {
            IsStoreFault = reason is not UnreadableStreamException { NeedsNewerVersion: true },
            NeedsNewerVersion = reason is UnreadableStreamException { NeedsNewerVersion: true },
        };
}
