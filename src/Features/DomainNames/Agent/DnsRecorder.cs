using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.DomainNames.Agent;

/// <summary>Keeps the node's DNS answers as an immutable state, and writes their changes to the journal in batches. Lives on the event loop.</summary>
/// <remarks>Changes are recorded after they take effect, so a slow or full disk never delays an answer.</remarks>
/// <param name="open">Opens the journal of <see cref="DnsHistory"/>.</param>
public sealed class DnsRecorder(Func<CancellationToken, Task<FeatureJournalWriter>> open, WorkQueues queues, ILogger<DnsRecorder> log)
{
    /// <summary>Limits the time for which one event blocks the event loop.</summary>
    private const int ChangesPerEvent = 256;

    /// <summary>The first change is written at once, and further ones after this pause.</summary>
    private static readonly TimeSpan s_batchInterval = TimeSpan.FromMilliseconds(100);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("dns-journal") { MaxBackoff = TimeSpan.FromSeconds(4) });
    private FeatureJournalWriter? _journal;
    private OrderedDictionary<(AttachmentId Attachment, DnsAnswerKey Key), Change> _pending = [];
    private bool _isDirty;

    /// <summary>The current state, including changes that are not journalled yet.</summary>
    public DnsState State { get; private set; } = DnsState.Empty;

    /// <summary>Null while it is not open.</summary>
    internal INodeJournal? Events => _journal?.Events;

    /// <summary>Why the journal lacks changes; null if it has all.</summary>
    internal string? Fault { get; private set; }

    /// <summary>Reads the journal. If it can't be opened, the state begins empty, and <see cref="RunAsync"/> tries again.</summary>
    internal async Task LoadAsync(CancellationToken cancellationToken)
    {
        SetFault(await OpenAsync(cancellationToken));
        State = (DnsState?)_journal?.State ?? State;
    }

    internal void Record(AttachmentId attachment, string pod, DnsAnswer answer, AnswerChange kind)
    {
        var change = new Change(pod, answer, kind);
        State = State.Apply(EventOf(attachment, [change]));
        _pending[(attachment, answer.Key)] = change;
        ScheduleWrite();
    }

    internal void Forget(AttachmentId attachment)
    {
        State = new DnsState(State.Pods.Remove(attachment));
        ScheduleWrite();
    }

    internal Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(async token =>
    {
        if (!_isDirty)
            return WorkResult.Done;
        await WriteAsync(token);
        return WorkResult.FailedIf(Fault) with { Pause = s_batchInterval };
    }, cancellationToken);

    /// <summary>Writes the last changes, and closes the journal.</summary>
    internal async Task CloseAsync()
    {
        if (_journal is null)
            return;

        await WriteAsync(CancellationToken.None);
        await _journal.DisposeAsync();
        _journal = null;
    }

    private static PodAnswersChanged EventOf(AttachmentId attachment, Change[] changes) => new(attachment, changes[0].Pod,
        [.. changes.Where(c => c.Kind == AnswerChange.Set).Select(c => c.Answer)],
        [.. changes.Where(c => c.Kind is AnswerChange.EvictedByNames or AnswerChange.EvictedByAddresses).Select(c => c.Answer.Key)],
        [.. changes.Where(c => c.Kind == AnswerChange.Forgotten).Select(c => c.Answer.Key)]);

    private static Dictionary<(AttachmentId, DnsAnswerKey), Change> Entries(DnsState state) => state.Pods
        .SelectMany(pod => pod.Value.All.Select(answer => ((pod.Key, answer.Key), new Change(pod.Value.Pod, answer, AnswerChange.Set)))).ToDictionary();

    private void ScheduleWrite()
    {
        _isDirty = true;
        _queue.Add();
    }

    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        if (!_isDirty)
            return;

        var (changes, state, isBehind) = (_pending, State, Fault is not null);
        (_pending, _isDirty) = ([], false);
        // A write that is cancelled may be incomplete too.
        var fault = (string?)"the agent stopped";
        try
        {
            fault = await OpenAsync(cancellationToken) ?? await _journal!.WriteAsync(
                recorded => EventsOf((DnsState)recorded, state, isBehind ? Difference((DnsState)recorded, state) : changes), cancellationToken);
            SetFault(fault);
        }
        finally
        {
            Fault = fault;
            if (fault is not null)
                ScheduleWrite();
        }
    }

    /// <summary>After a failed write, the difference from the journal replaces the queued changes, which would otherwise grow without bound.</summary>
    private static IEnumerable<KeyValuePair<(AttachmentId Attachment, DnsAnswerKey Key), Change>> Difference(DnsState recorded, DnsState current)
    {
        var (old, @new) = (Entries(recorded), Entries(current));
        return old.Where(e => !@new.ContainsKey(e.Key)).Select(e => KeyValuePair.Create(e.Key, e.Value with { Kind = AnswerChange.Forgotten }))
            .Concat(@new.Where(e => old.GetValueOrDefault(e.Key) != e.Value));
    }

    private static IEnumerable<IEvent> EventsOf(
        DnsState recorded, DnsState current, IEnumerable<KeyValuePair<(AttachmentId Attachment, DnsAnswerKey Key), Change>> changes)
    {
        foreach (var chunk in changes.Where(change => current.Pods.ContainsKey(change.Key.Attachment)).Chunk(ChangesPerEvent))
            yield return new DnsAnswersChanged([.. chunk.GroupBy(c => c.Key.Attachment, c => c.Value).Select(pod => EventOf(pod.Key, [.. pod]))], []);

        if (recorded.Pods.Keys.Where(attachment => !current.Pods.ContainsKey(attachment)).ToArray() is { Length: > 0 } removed)
            yield return new DnsAnswersChanged([], [.. removed]);
    }

    private async Task<string?> OpenAsync(CancellationToken cancellationToken)
    {
        try
        {
            _journal ??= await open(cancellationToken);
            return null;
        }
        catch (Exception e) when (e is AgentException or JournalException)
        {
            return e.Message;
        }
    }

    private void SetFault(string? fault)
    {
        if (fault is not null && Fault is null)
            log.LogWarning("DNS answers can't be journalled, so their history has a gap: {Reason}", fault);
        Fault = fault;
    }

    private sealed record Change(string Pod, DnsAnswer Answer, AnswerChange Kind);
}
