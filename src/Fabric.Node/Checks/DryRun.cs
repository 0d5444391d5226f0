using System.Collections.Immutable;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Node.Checks;

/// <summary>Compares the flows in a journal with those that this version plans for the same state.</summary>
/// <param name="areOptionsProposed">Whether the agent would start with these options. Otherwise they are mere defaults.</param>
internal sealed class DryRun(NodeOptions options, bool areOptionsProposed, string journal, string version, TimeProvider time)
{
    /// <summary>A running agent records flows up to a second after the state that caused them, so only differences that last this long count.</summary>
    private static readonly TimeSpan RecordingDelay = TimeSpan.FromSeconds(2);

    /// <exception cref="HistoryException">This version can't replay the journal.</exception>
    public async Task<DryRunReport> RunAsync(CancellationToken cancellationToken)
    {
        var first = await CompareAsync(cancellationToken);
        if (first.Added.IsEmpty && first.Removed.IsEmpty)
            return first;
        await Task.Delay(RecordingDelay, time, cancellationToken);
        var second = await CompareAsync(cancellationToken);
        return second with
        {
            Added = [.. second.Added.Intersect(first.Added)],
            Removed = [.. second.Removed.Intersect(first.Removed)],
            Verdicts = [.. second.Verdicts.Intersect(first.Verdicts)],
        };
    }

    /// <summary>Why the agent would refuse the options. <c>fabric check</c> itself compares the Service CIDRs with the API server's.</summary>
    public async Task<ImmutableArray<string>> ValidateOptionsAsync(CancellationToken cancellationToken)
    {
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        var state = (await history.StateAtAsync((EventBound?)null, cancellationToken)).State;
        var refusals = OptionReview.Of(options, state, new ObservedClusterSettings(ServiceRanges: [])).Refusals;
        return OptionReview.ClusterCidrFault(options, state) is { } fault ? refusals.Add(fault) : refusals;
    }

    private async Task<DryRunReport> CompareAsync(CancellationToken cancellationToken)
    {
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        var past = await FeatureStates.LoadAllAsync(history, await history.StateAtAsync((EventBound?)null, cancellationToken), cancellationToken);
        if (past.StopReason is { } stopReason)
            throw new HistoryException($"version {version} can't replay the journal: {stopReason}");
        // Ignore other programs' changes to the bridge, because this version did not cause them.
        var before = await PastNode.FromStateAsync(past with { State = past.State with { Drift = null } }, new FlowTexts(history), cancellationToken);
        var plan = AgentFeature.NewFlowPlan(options);
        plan.HasMeters = true;
        var started = areOptionsProposed ? AgentFeature.All.Aggregate(before.State, (state, feature) => feature.StateAtStart(options, state)) : before.State;
        var after = before.With(started, plan.Compute(started).Values.SelectMany(flows => flows)
            .Aggregate(RecordedFlows.Empty, (flows, planned) => flows.Add(planned.Text.Id, planned.Flow)));
        var (old, planned) = (TextsOf(before), TextsOf(after));
        PacketQuery[] packets = old.SetEquals(planned) ? [] : [.. DryRunPackets.Of(before.State, Path.GetDirectoryName(journal)!)];
        var verdicts = ImmutableArray.CreateBuilder<VerdictChange>();
        var simulator = new ExchangeSimulator(new RecordedTracer());
        foreach (var packet in packets)
        {
            var oldResult = await simulator.SimulateAsync([before], packet, cancellationToken);
            var newResult = await simulator.SimulateAsync([after], packet, cancellationToken);
            // Only the cluster's objects and records show whether a connection that the policies now deny is in use, and who its real ends are.
            if (newResult.Fault is PacketOutcome.Dropped { PolicyVerdict: not null })
                continue;
            // A drop in another table is the same verdict.
            if (oldResult.IsAnswered != newResult.IsAnswered || oldResult.IsAnswered && oldResult.ToString() != newResult.ToString())
                verdicts.Add(new VerdictChange(packet.ToString(), oldResult.ToString(), newResult.ToString(), oldResult.IsAnswered && !newResult.IsAnswered));
        }
        return new DryRunReport(before.State.Agent!.Version, version, planned.Count, [.. old.Except(planned)], [.. planned.Except(old)], packets.Length,
            verdicts.ToImmutable()) { OmitsServices = started.ServiceProxy is { Scope: not ServiceScope.Off, HasSynced: false } };
    }

    private static ImmutableSortedSet<string> TextsOf(PastNode node) =>
        node.Tables.All.Select(flow => flow.ToString()).ToImmutableSortedSet(StringComparer.Ordinal);
}
