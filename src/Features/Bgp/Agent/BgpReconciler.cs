using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Microsoft.Extensions.Logging;

namespace Fabric.Bgp.Agent;

/// <summary>Reconciles the speaker's sessions and routes with the cluster's BGP objects, and journals the speaker's state.</summary>
/// <remarks>
/// The speaker is updated before the journal, so a full disk blocks no route. Lives on the event loop; planning and speaker calls run off it.
/// </remarks>
internal sealed class BgpReconciler(BgpInputReader inputs, IBgpSpeaker speaker, BgpJournal journal, NodeOptions options, TimeProvider time,
    ILogger<BgpReconciler> log)
    : IAgentPart
{
    private const int MaxNamed = 5;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1), AuditInterval = TimeSpan.FromSeconds(30);

    /// <summary>The minimum delay between passes. Changes come in bursts, and each plan reads all Services.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(50);

    private readonly AsyncSignal _wake = new();
    private (BgpInputs Inputs, BgpPlan Plan)? _planned;
    private BgpPlan? _applied, _recorded;
    private long? _auditedAt, _polledAt;
    private ImmutableArray<string> _refused = [];
    private string? _journalFault;

    /// <summary>Why the speaker can't be reached; null if it can.</summary>
    public string? SpeakerFault { get; private set; }

    /// <summary>The current problems, other than sessions that are down.</summary>
    public ImmutableArray<string> Faults { get; private set; } = [];

    /// <summary>Describes the addresses that are advertised to no router. This is not a fault, because routers may have static routes to them.</summary>
    public string? Unadvertised { get; private set; }

    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [inputs.RunAsync(_wake.Set, token), ReconcileAsync(token)], cancellationToken);

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (inputs.Read() is { } now)
            {
                if (_planned?.Inputs != now)
                    _planned = (now, await Task.Run(() => new BgpPlanner(now, options).Plan(), cancellationToken));
                await PassAsync(_planned.Value.Plan, cancellationToken);
            }
            Report([.. ((string?[])[inputs.Fault, SpeakerFault, _refused.FirstOrDefault(), _journalFault]).OfType<string>(), .. _planned?.Plan.Faults ?? []]);
            await Task.Delay(SpeakerFault is null ? MinPause : PollInterval, time, cancellationToken);
            await _wake.WaitAsync(PollInterval, time, cancellationToken);
        }
    }

    private async Task PassAsync(BgpPlan plan, CancellationToken cancellationToken)
    {
        try
        {
            await ApplyAsync(plan, cancellationToken);
            SpeakerFault = null;
            if (!ReferenceEquals(plan, _recorded) && Journalled(await journal.RecordRoutesAsync(plan)))
                _recorded = plan;
            if (_polledAt is { } polled && time.GetElapsedTime(polled) < PollInterval)
                return;
            _polledAt = time.GetTimestamp();
            var sessions = await Task.Run(() => speaker.ReadSessionsAsync(plan.Neighbors, cancellationToken), cancellationToken);
            Journalled(await journal.RecordSessionsAsync(sessions));
        }
        catch (BgpSpeakerException e)
        {
            (SpeakerFault, _auditedAt) = (e.Message, null);
            Journalled(await journal.RecordSessionsAsync([.. journal.State.Sessions.Values.Select(session => session with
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
        ImmutableArray<BgpExport> former = [.. journal.State.Exports.Values, .. _applied?.Exports ?? []];
        _refused = await Task.Run(() => speaker.ApplyAsync(plan, former, isAudit, cancellationToken), cancellationToken);
        (_applied, _auditedAt) = (plan, isAudit ? time.GetTimestamp() : _auditedAt);
    }

    private bool Journalled(string? fault)
    {
        _journalFault = fault is null ? null : $"BGP changes can't be journalled, so fabric bgp shows stale data: {fault}";
        return fault is null;
    }

    private void Report(ImmutableArray<string> faults)
    {
        foreach (var fault in faults.Except(Faults).Where(fault => fault != inputs.Fault))
            log.LogWarning("BGP: {Problem}", fault);
        Faults = faults;
        var unselected = _planned?.Plan.Unadvertised is not [_, ..] addresses ? null : $"no BGPAdvertisement selects {string.Join(", ", addresses.Take(MaxNamed))}"
            + $"{(addresses.Length > MaxNamed ? $" and {addresses.Length - MaxNamed} more" : "")}: check the advertisements' addressPools and selectors";
        if (unselected is not null && unselected != Unadvertised)
            log.LogWarning("BGP: {Problem}", unselected);
        Unadvertised = unselected;
    }
}
