using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Microsoft.Extensions.Logging;

namespace Fabric.Bgp.Agent;

/// <summary>Reconciles the BGP speaker's sessions and routes with the cluster's BGP objects, and journals the speaker's state.</summary>
/// <remarks>
/// The speaker is updated before the journal, so a full disk blocks no route. Lives on the event loop; planning and speaker calls run off it.
/// </remarks>
/// <param name="scheduler">Runs the planning and the speaker calls; null for the thread pool.</param>
internal sealed class BgpReconciler(BgpInputReader inputs, IBgpSpeaker speaker, BgpJournal journal, NodeOptions options, WorkQueues queues,
    ILogger<BgpReconciler> log, TaskScheduler? scheduler = null)
    : IAgentPart
{
    private const int MaxListed = 5;

    /// <summary>A poll reads the sessions' states. An audit rereads the speaker's configuration, to repair external changes.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1), AuditInterval = TimeSpan.FromSeconds(30);

    private readonly TimeProvider _time = queues.Time;
    private readonly BatchPacer _pacer = new(queues.Time);
    private readonly WorkQueue _changes = queues.Create(new("bgp") { Applies = "BGP routes and peers", MaxBackoff = 2 * PollInterval });

    /// <summary>Polls and audits have their own queue, because a slow one is no lag.</summary>
    private readonly WorkQueue _polls = queues.Create(new("bgp-sessions"));

    /// <summary>The speaker and the journal take one call at a time.</summary>
    private readonly KeyedLock<IBgpSpeaker> _lock = new();

    private (BgpInputs Inputs, BgpPlan Plan)? _planned;
    private BgpPlan? _applied, _recorded;
    private long? _auditedAt;
    private ImmutableArray<string> _rejections = [];
    private string? _journalFault;

    /// <summary>Why the speaker can't be reached; null if it can.</summary>
    public string? SpeakerFault { get; private set; }

    /// <summary>The current problems, other than sessions that are down.</summary>
    public ImmutableArray<string> Faults { get; private set; } = [];

    /// <summary>Describes the addresses that are advertised to no router. This is not a fault, because routers may have static routes to them.</summary>
    public string? UnadvertisedWarning { get; private set; }

    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(
        token => [inputs.RunAsync(_changes.Add, token), _changes.RunAsync(ReconcileAsync, token), _polls.RunAsync(PollAsync, token)], cancellationToken);

    private async ValueTask<WorkResult> ReconcileAsync(CancellationToken cancellationToken)
    {
        // Changes come in bursts, and each plan reads all objects and Services.
        if (_pacer.Remaining is { Ticks: > 0 } pause)
            return WorkResult.ContinueAfter(pause);
        var began = _time.GetTimestamp();
        if (inputs.Read() is not { } current)
        {
            Report();
            return WorkResult.RequeueAfter(PollInterval);
        }
        if (_planned?.Inputs != current)
            _planned = (current, await RunOffLoopAsync(() => Task.FromResult(new BgpPlanner(current, options).Plan()), cancellationToken));
        var plan = _planned.Value.Plan;
        if (!ReferenceEquals(plan, _applied) || !ReferenceEquals(plan, _recorded))
        {
            var isFirst = _applied is null;
            await UseSpeakerAsync(() => ApplyAsync(plan, cancellationToken));
            _pacer.OnSent(_time.GetElapsedTime(began), wasMerged: true);
            _pacer.OnConfirmed(hasBacklog: false);
            _polls.AddAfter(isFirst && _applied is not null ? TimeSpan.Zero : PollInterval);
        }
        Report();
        return ReferenceEquals(plan, _applied) ? WorkResult.Done : WorkResult.FailedIf(SpeakerFault);
    }

    private async ValueTask<WorkResult> PollAsync(CancellationToken cancellationToken)
    {
        if (_planned is null)
            return WorkResult.Done;
        await UseSpeakerAsync(async () =>
        {
            // A plan that is not applied yet is left to the other queue.
            if (_applied is not { } plan)
                return;
            await ApplyAsync(plan, cancellationToken);
            var sessions = await RunOffLoopAsync(() => speaker.ReadSessionsAsync(plan.Neighbors, cancellationToken), cancellationToken);
            CheckJournalWrite(await journal.RecordSessionsAsync(sessions));
        });
        Report();
        if (inputs.HasUnsignalledChange(_planned.Value.Inputs))
            _changes.Add();
        // Neither a session's state nor an outage of Open vSwitch, which withdraws routes, has a signal.
        var isIdle = _applied is { Neighbors.IsEmpty: true, Routes.IsEmpty: true, WithheldRoutes.IsEmpty: true } && Faults.IsEmpty;
        return WorkResult.RequeueAfter(isIdle ? AuditInterval : PollInterval);
    }

    private Task<bool> UseSpeakerAsync(Func<Task> work) => _lock.RunAsync(speaker, async () =>
    {
        try
        {
            await work();
        }
        catch (BgpSpeakerException e)
        {
            (SpeakerFault, _auditedAt) = (e.Message, null);
            CheckJournalWrite(await journal.RecordSessionsAsync([.. journal.State.Sessions.Values.Select(session => session with
            {
                State = BgpSession.Unknown, Reason = "FRR does not answer", Bfd = null, LearnedCount = 0, Learned = [], Since = _time.GetUtcNow(),
            })]));
        }
        return true;
    });

    private async Task ApplyAsync(BgpPlan plan, CancellationToken cancellationToken)
    {
        var isAudit = _auditedAt is not { } audited || _time.GetElapsedTime(audited) >= AuditInterval;
        if (isAudit || !ReferenceEquals(plan, _applied))
        {
            ImmutableArray<BgpExport> previousExports = [.. journal.State.Exports.Values, .. _applied?.Exports ?? []];
            _rejections = await RunOffLoopAsync(() => speaker.ApplyAsync(plan, previousExports, isAudit, cancellationToken), cancellationToken);
            (_applied, _auditedAt, SpeakerFault) = (plan, isAudit ? _time.GetTimestamp() : _auditedAt, null);
        }
        if (!ReferenceEquals(plan, _recorded) && CheckJournalWrite(await journal.RecordRoutesAsync(plan)))
            _recorded = plan;
    }

    private async Task<T> RunOffLoopAsync<T>(Func<Task<T>> work, CancellationToken cancellationToken) =>
        await await Task.Factory.StartNew(work, cancellationToken, TaskCreationOptions.DenyChildAttach, scheduler ?? TaskScheduler.Default);

    private bool CheckJournalWrite(string? fault)
    {
        _journalFault = fault is null ? null : $"BGP changes can't be journalled, so fabric bgp shows stale data: {fault}";
        return fault is null;
    }

    private void Report()
    {
        ImmutableArray<string> faults =
            [.. ((string?[])[inputs.Fault, SpeakerFault, _rejections.FirstOrDefault(), _journalFault]).OfType<string>(), .. _planned?.Plan.Faults ?? []];
        foreach (var fault in faults.Except(Faults).Where(fault => fault != inputs.Fault))
            log.LogWarning("BGP: {Problem}", fault);
        Faults = faults;
        var unselected = _planned?.Plan.Unadvertised is not [_, ..] addresses ? null
            : $"no BGPAdvertisement selects {string.Join(", ", addresses.Take(MaxListed))}"
            + $"{(addresses.Length > MaxListed ? $" and {addresses.Length - MaxListed} more" : "")}: check the advertisements' addressPools and selectors";
        // The list changes with every new Service. The status has the current one.
        if (unselected is not null && UnadvertisedWarning is null)
            log.LogWarning("BGP: {Problem}", unselected);
        UnadvertisedWarning = unselected;
    }
}
