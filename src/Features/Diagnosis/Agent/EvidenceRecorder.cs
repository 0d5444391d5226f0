using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Datapath;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Diagnosis.Agent;

/// <summary>Journals evidence for <c>fabric why</c> (faults, errors, changes, listeners, Pods, Services) in batches. Lives on the event loop.</summary>
internal sealed class EvidenceRecorder(Func<CancellationToken, Task<FeatureJournalWriter>> open, StateDirectory directory, WorkQueues queues,
    ILogger<EvidenceRecorder> log)
    : IAgentPart, IStatusSource, IFaultLog, INetworkErrorListener
{
    /// <summary>The queue limit while the journal can't be written. Further observations are dropped.</summary>
    private const int MaxPending = 4096;

    private const string Problem = "evidence for fabric why can't be journalled";

    private static readonly TimeSpan s_batchInterval = TimeSpan.FromSeconds(1);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("evidence") { Problem = Problem, MaxBackoff = TimeSpan.FromSeconds(10) }, log);
    private readonly Dictionary<string, NodeFault> _activeFaults = [];
    private readonly List<NodeFault> _faults = [];
    private readonly List<LagRecord> _lags = [];
    private readonly List<object> _observations = [];
    private FeatureJournalWriter? _journal;
    private RouteConflictRecord? _conflicts;
    private string? _error;
    private bool _isDirty;

    /// <summary>Gives the events that bring the recorded Services up to date. Each is enumerated only after the one before was written.</summary>
    public Func<EvidenceState, IEnumerable<EvidenceRecorded>>? ServiceChanges { get; set; }

    /// <summary>The same for the recorded Pods.</summary>
    public Func<EvidenceState, IEnumerable<EvidenceRecorded>>? PodChanges { get; set; }

    public bool HasServices => _journal?.State is EvidenceState { HasServices: true };

    /// <summary>Null until there has been something to record.</summary>
    public INodeJournal? Events => _journal?.Events;

    public IReadOnlyCollection<NodeFault> Active => _activeFaults.Values;

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(_error is null ? null : $"{Problem}: {_error}");

    /// <param name="observation">An element of one of the lists of <see cref="EvidenceRecorded"/>.</param>
    public void Add(object observation) => Enqueue(_observations, observation);

    public void Add(LagRecord lag) => Enqueue(_lags, lag);

    public void Add(IReadOnlyCollection<NetworkError> errors)
    {
        foreach (var error in errors)
            Add(error);
    }

    public void Set(string key, NodeFault? fault)
    {
        if (_activeFaults.GetValueOrDefault(key)?.Kind == fault?.Kind)
            return;
        if (_activeFaults.Remove(key, out var ended))
            _faults.Add(ended with { To = fault?.From ?? queues.Time.GetUtcNow() });
        if (fault is not null && _faults.Count < MaxPending)
            _faults.Add(_activeFaults[key] = fault);
        ScheduleWrite();
    }

    /// <summary>Sets the current conflicts. They are written if they differ from the recorded ones, which may be an earlier agent's.</summary>
    public void Set(RouteConflictRecord conflicts)
    {
        _conflicts = conflicts;
        if (_journal is not null || !conflicts.Ranges.IsEmpty)
            ScheduleWrite();
    }

    public void ScheduleWrite()
    {
        _isDirty = true;
        _queue.Add();
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // A node that has nothing to record gets no file.
        if (File.Exists(EvidenceJournal.Instance.SiblingPath(directory.JournalPath)))
            ScheduleWrite();
        try
        {
            await _queue.RunAsync(_ => WriteAsync(), cancellationToken);
        }
        finally
        {
            if (_error is null && _journal is not null)
                await WriteAsync();
            await (_journal?.DisposeAsync() ?? default);
        }
    }

    public Task FlushAsync() => _queue.FlushAsync();

    /// <returns>Null once the record is in the journal; otherwise why it is not.</returns>
    public async Task<string?> WriteAsync(ProbeRecord probe)
    {
        if (_error is not null)
            return _error;
        _observations.Add(probe);
        ScheduleWrite();
        await FlushAsync();
        return _observations.Remove(probe) ? _error ?? "the journal is busy" : null;
    }

    private async ValueTask<WorkResult> WriteAsync()
    {
        if (!_isDirty)
            return WorkResult.Done;
        _isDirty = false;
        _error = await OpenAsync() ?? await _journal!.WriteAsync(recorded => PendingEvents((EvidenceState)recorded), CancellationToken.None);
        _isDirty |= _error is not null;
        return WorkResult.FailedIf(_error) with { Pause = s_batchInterval };
    }

    private static ImmutableArray<T>? OrNull<T>(IEnumerable<T> values) => values.ToImmutableArray() is { IsEmpty: false } array ? array : null;

    private ImmutableArray<T>? Pending<T>() => OrNull(_observations.OfType<T>());

    private void Enqueue<T>(List<T> pending, T observation)
    {
        if (pending.Count < MaxPending)
            pending.Add(observation);
        ScheduleWrite();
    }

    private IEnumerable<IEvent> PendingEvents(EvidenceState recorded)
    {
        if (_faults.Count + _lags.Count + _observations.Count > 0)
        {
            var count = _observations.Count;
            var isBridgeDrop = _observations.OfType<NetworkError>().ToLookup(error =>
                error.Kind is NetworkErrorKind.Multicast or NetworkErrorKind.ForeignSource);
            var written = EvidenceRecorded.Empty with
            {
                Faults = [.. _faults], Lags = OrNull(_lags), Changes = Pending<ObjectChange>() ?? [], Scans = Pending<ListenerScan>() ?? [],
                Errors = OrNull(isBridgeDrop[false]), BridgeDrops = OrNull(isBridgeDrop[true]), Routes = Pending<RouteScan>(),
                HostChanges = Pending<HostChange>(), PathLosses = Pending<PathLoss>(), FirewallDrops = Pending<FirewallDrop>(),
                RefusedPods = Pending<RefusedPod>(), Probes = Pending<ProbeRecord>(),
            };
            yield return written;
            _faults.RemoveRange(0, written.Faults.Length);
            _lags.RemoveRange(0, written.Lags?.Length ?? 0);
            _observations.RemoveRange(0, Math.Min(count, _observations.Count));
        }
        if (_conflicts is { } conflicts && !conflicts.Ranges.SequenceEqual(recorded.RouteConflicts?.Ranges ?? []))
            yield return EvidenceRecorded.Empty with { RouteConflicts = conflicts };
        foreach (var change in (PodChanges?.Invoke(recorded) ?? []).Concat(ServiceChanges?.Invoke(recorded) ?? []))
            yield return change;
    }

    private async Task<string?> OpenAsync()
    {
        if (_journal is not null)
            return null;
        try
        {
            _journal = await open(CancellationToken.None);
        }
        catch (Exception e) when (e is AgentException or JournalException)
        {
            return e.Message;
        }
        // If this agent lags too, that gets a record of its own.
        if (((EvidenceState)_journal.State).Lag is { } previous)
            _lags.Insert(0, previous with { To = _lags.FirstOrDefault()?.From ?? queues.Time.GetUtcNow() });
        // The previous agent's faults stay active until they are checked again.
        foreach (var (key, fault) in ((EvidenceState)_journal.State).Faults)
        {
            if (_faults.Find(later => later.Key == key) is { } next)
                _faults.Insert(0, fault with { To = next.From });
            else
                _activeFaults[key] = fault;
        }
        return null;
    }
}

/// <summary>The active faults, by <see cref="NodeFault.Key"/>.</summary>
internal interface IFaultLog
{
    IReadOnlyCollection<NodeFault> Active { get; }

    /// <summary>Replaces the key's active fault. Does nothing if both faults are of the same kind.</summary>
    /// <param name="fault">Null if there is none now.</param>
    void Set(string key, NodeFault? fault);
}
