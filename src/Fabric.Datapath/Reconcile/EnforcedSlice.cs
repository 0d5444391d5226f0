using System.Text.Json;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

public static class EnforcedSlice
{
    /// <summary>The reason of the events with which the journal catches up.</summary>
    public const string CatchUpReason = "these changes took effect earlier, while the journal could not be written";
}

/// <summary>Changes a slice of the node state that protects pods, such as their policies. A change takes effect even if the journal can't be written.</summary>
/// <remarks>The slice then runs ahead of the journal, which catches up with one change later. Lives on the event loop.</remarks>
public sealed class EnforcedSlice<TSlice, TEvent>
    where TSlice : class, IStateSlice
    where TEvent : class, IObservedEvent
{
    private readonly SliceWriter<TSlice, TEvent> _journal;
    private readonly NodeProjection _projection;
    private readonly Func<TSlice, TSlice, IEnumerable<TEvent>> _difference;
    private readonly IUnjournalledSlices? _store;
    private TSlice? _ahead;

    /// <param name="difference">The events that turn the journalled slice into the one that is in effect.</param>
    /// <param name="store">Null if an unjournalled slice need not outlive the agent.</param>
    public EnforcedSlice(
        SliceWriter<TSlice, TEvent> journal, NodeProjection projection, Func<TSlice, TSlice, IEnumerable<TEvent>> difference, IUnjournalledSlices? store)
    {
        (_journal, _projection, _difference, _store) = (journal, projection, difference, store);
        if (ReadStored() is not { } stored)
            return;
        JournalFault = "the previous agent could not write it";
        RunAhead(stored);
    }

    /// <summary>The slice that is in effect.</summary>
    public TSlice State => _ahead ?? _journal.State;

    /// <summary>Why the journal lacks some of <see cref="State"/>; null if it has all.</summary>
    public string? JournalFault { get; private set; }

    /// <summary>When to call <see cref="WriteAsync"/> again, so that the journal catches up; null if it has.</summary>
    public TimeSpan? RetryDelay => JournalFault is null ? null : TimeSpan.FromSeconds(1);

    /// <inheritdoc cref="SliceWriter{TSlice, TEvent}.IsThrottled"/>
    public bool IsThrottled => _journal.IsThrottled;

    private string Name => State.SnapshotProperty!.Value.Name;

    /// <summary>Puts a change into effect, and journals it if possible.</summary>
    /// <param name="diff">Computes the events that turn <see cref="State"/> into the desired state.</param>
    public async Task WriteAsync(Func<TSlice, IEnumerable<TEvent>> diff)
    {
        if (_ahead is not null)
        {
            RunAhead(Apply(_ahead, diff(_ahead)));
            await CatchUpAsync(_ahead);
            return;
        }
        var before = _journal.State;
        List<TEvent> events = [];
        JournalFault = await _journal.WriteAsync(state => events = [.. diff(state)]);
        if (JournalFault is not null)
            RunAhead(Apply(before, events));
    }

    private static TSlice Apply(TSlice slice, IEnumerable<TEvent> events) => events.Aggregate(slice, (state, e) => (TSlice)state.Apply(e));

    private void RunAhead(TSlice slice)
    {
        if (ReferenceEquals(slice, _ahead))
            return;
        _ahead = slice;
        _store?.Write(Name, JsonSerializer.SerializeToUtf8Bytes(slice, slice.SnapshotProperty!.Value.Type));
        _projection.RunAhead(slice);
    }

    private async Task CatchUpAsync(TSlice target)
    {
        if (await _journal.WriteAsync(state => _difference(state, target)) is { } fault)
        {
            JournalFault = fault;
            return;
        }
        await _projection.WhenAppliedAsync(_projection.Journal.LastOrdering, CancellationToken.None);
        _store?.Delete(Name);
        (_ahead, JournalFault) = (null, null);
        _projection.FollowJournal<TSlice>();
    }

    private TSlice? ReadStored()
    {
        try
        {
            return _store?.Read(Name) is { } json ? JsonSerializer.Deserialize(json, State.SnapshotProperty!.Value.Type) as TSlice : null;
        }
        catch (JsonException)
        {
            // The journal's slice is the last known one then.
            return null;
        }
    }
}

/// <summary>Keeps the slices that are ahead of the journal for the next agent, which would otherwise go back to the journal's. It throws nothing.</summary>
public interface IUnjournalledSlices
{
    /// <returns>Null if there is none, or if an agent that did not know it has run since.</returns>
    byte[]? Read(string name);

    void Write(string name, byte[] json);

    void Delete(string name);
}
