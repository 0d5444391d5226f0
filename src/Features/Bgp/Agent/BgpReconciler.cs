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
internal sealed class BgpReconciler(BgpInputReader inputs, IBgpSpeaker speaker, BgpJournal journal, NodeOptions options, TimeProvider time,
    ILogger<BgpReconciler> log)
    : IAgentPart
{
    private const int MaxListed = 5;

    /// <summary>A poll reads the sessions' states. An audit rereads the speaker's configuration, to repair external changes.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1), AuditInterval = TimeSpan.FromSeconds(30);

    /// <summary>The minimum delay between passes. Changes come in bursts, and each plan reads all Services.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(50);

    private readonly AsyncSignal _wake = new();
    private (BgpInputs Inputs, BgpPlan Plan)? _planned;
    private BgpPlan? _applied, _recorded;
    private long? _auditedAt, _polledAt;
    private ImmutableArray<string> _rejections = [];
    private string? _journalFault;

    /// <summary>Why the speaker can't be reached; null if it can.</summary>
    public string? SpeakerFault { get; private set; }

    /// <summary>The current problems, other than sessions that are down.</summary>
    public ImmutableArray<string> Faults { get; private set; } = [];

    /// <summary>Describes the addresses that are advertised to no router. This is not a fault, because routers may have static routes to them.</summary>
    public string? UnadvertisedWarning { get; private set; }

    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [inputs.RunAsync(_wake.Set, token), ReconcileAsync(token)], cancellationToken);

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (inputs.Read() is { } current)
            {
                if (_planned?.Inputs != current)
                    _planned = (current, await Task.Run(() => new BgpPlanner(current, options).Plan(), cancellationToken));
                await ReconcileOnceAsync(_planned.Value.Plan, cancellationToken);
            }
            Report([.. ((string?[])[inputs.Fault, SpeakerFault, _rejections.FirstOrDefault(), _journalFault]).OfType<string>(),
                .. _planned?.Plan.Faults ?? []]);
            await Task.Delay(SpeakerFault is null ? MinPause : PollInterval, time, cancellationToken);
            await _wake.WaitAsync(PollInterval, time, cancellationToken);
        }
    }

    private async Task ReconcileOnceAsync(BgpPlan plan, CancellationToken cancellationToken)
    {
        try
        {
            await ApplyAsync(plan, cancellationToken);
            SpeakerFault = null;
            if (!ReferenceEquals(plan, _recorded) && CheckJournalWrite(await journal.RecordRoutesAsync(plan)))
                _recorded = plan;
            if (_polledAt is { } polled && time.GetElapsedTime(polled) < PollInterval)
                return;
            _polledAt = time.GetTimestamp();
            var sessions = await Task.Run(() => speaker.ReadSessionsAsync(plan.Neighbors, cancellationToken), cancellationToken);
            CheckJournalWrite(await journal.RecordSessionsAsync(sessions));
        }
        catch (BgpSpeakerException e)
        {
            (SpeakerFault, _auditedAt) = (e.Message, null);
            CheckJournalWrite(await journal.RecordSessionsAsync([.. journal.State.Sessions.Values.Select(session => session with
            {
                State = BgpSession.Unknown, Reason = "FRR does not answer", Bfd = null, LearnedCount = 0, Learned = [], Since = time.GetUtcNow(),
            })]));
        }
    }

    private async Task ApplyAsync(BgpPlan plan, CancellationToken cancellationToken)
    {
        var isAudit = _auditedAt is not { } audited || time.GetElapsedTime(audited) >= AuditInterval;
        if (!isAudit && ReferenceEquals(plan, _applied))
            return;
        ImmutableArray<BgpExport> previousExports = [.. journal.State.Exports.Values, .. _applied?.Exports ?? []];
        _rejections = await Task.Run(() => speaker.ApplyAsync(plan, previousExports, isAudit, cancellationToken), cancellationToken);
        (_applied, _auditedAt) = (plan, isAudit ? time.GetTimestamp() : _auditedAt);
    }

    private bool CheckJournalWrite(string? fault)
    {
        _journalFault = fault is null ? null : $"BGP changes can't be journalled, so fabric bgp shows stale data: {fault}";
        return fault is null;
    }

    private void Report(ImmutableArray<string> faults)
    {
        foreach (var fault in faults.Except(Faults).Where(fault => fault != inputs.Fault))
            log.LogWarning("BGP: {Problem}", fault);
        Faults = faults;
        var unselected = _planned?.Plan.Unadvertised is not [_, ..] addresses ? null
            : $"no BGPAdvertisement selects {string.Join(", ", addresses.Take(MaxListed))}"
            + $"{(addresses.Length > MaxListed ? $" and {addresses.Length - MaxListed} more" : "")}: check the advertisements' addressPools and selectors";
        if (unselected is not null && unselected != UnadvertisedWarning)
            log.LogWarning("BGP: {Problem}", unselected);
        UnadvertisedWarning = unselected;
    }
}
