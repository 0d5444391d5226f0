using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Compares a node's Open vSwitch and kernel with its journal. Reads only.</summary>
/// <param name="database">The OVSDB socket, as <c>unix:PATH</c>.</param>
/// <param name="runDirectory">Where <c>BRIDGE.mgmt</c> is.</param>
public sealed class Verifier(string journal, string database, string runDirectory, TimeProvider time)
{
    /// <summary>
    /// A concurrent change looks like a difference. So the comparison is repeated while the journal grows, up to this many passes, and only persistent
    /// differences are reported.
    /// </summary>
    private const int MaxPasses = 3;

    /// <exception cref="HistoryException">The journal has no bridge configuration, or Open vSwitch or the kernel can't be queried.</exception>
    public async Task<Verification> VerifyAsync(CancellationToken cancellationToken)
    {
        // Don't look up the event behind each difference in the first pass: its differences are never shown, and a lookup may scan the whole journal.
        var (result, delay) = await CompareAsync(withCauses: false, cancellationToken);
        // Some features journal a change only after they have applied it. Wait for those events before comparing again.
        if (delay > TimeSpan.Zero && !result.Differences.IsEmpty)
            await Task.Delay(delay, time, cancellationToken);
        for (var passes = 1; passes < MaxPasses && !result.Differences.IsEmpty; passes++)
        {
            var (ordering, previous) = (result.Ordering, result.Differences.Select(d => d with { Cause = null }).ToHashSet());
            var (recheck, _) = await CompareAsync(withCauses: true, cancellationToken);
            result = recheck with { Differences = [.. recheck.Differences.Where(d => previous.Contains(d with { Cause = null }))] };
            if (result.Ordering == ordering)
                break;
        }
        return result;
    }

    private async Task<(Verification Result, TimeSpan RecordingDelay)> CompareAsync(bool withCauses, CancellationToken cancellationToken)
    {
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        var past = await FeatureStates.LoadAllAsync(history, await history.StateAtAsync((EventBound?)null, cancellationToken), cancellationToken);
        if (past.StopReason is { } stop)
            throw new HistoryException($"{stop}: verify with the version that wrote it, or a newer one");
        var state = past.State;
        if (state.Bridge.Configured is not { } bridge)
            throw new HistoryException($"the journal at {history.Path} has no bridge configuration yet: verify again after the agent has started");
        var ovs = await LiveSwitch.ReadAsync(bridge.Bridge, database, runDirectory, time, cancellationToken);
        var kernel = KernelReader.Read(state);
        var texts = await history.Journal.ReadTextsAsync([.. state.Flows.Programmed], cancellationToken);
        Difference[] all =
        [
            .. SwitchComparison.Compare(state, texts, ovs), .. InstalledFeatures.Of<IPortDetails>().SelectMany(f => f.Compare(state, ovs.Rows)),
            .. KernelComparison.Compare(state, kernel),
        ];
        if (!withCauses)
            all = [.. all.Select(d => d with { Cause = null })];
        var groupCauses = new Dictionary<EventReference, EventEntry>();
        foreach (var feature in InstalledFeatures.Of<IGroupOwner>())
            groupCauses = groupCauses.Concat(await feature.FindCausesAsync(history, all.Select(d => d.Cause).OfType<EventReference>(), cancellationToken))
                .ToDictionary();
        var differences = ImmutableArray.CreateBuilder<DifferenceEntry>();
        foreach (var d in all)
        {
            EventEntry? cause = null;
            if (d.Cause is { } reference)
            {
                cause = await history.FindAsync(reference, cancellationToken) is { } e
                    ? EventEntries.Of(e.Envelope, NodeHistory.Catalog, withPayload: false)
                    : groupCauses.GetValueOrDefault(reference);
            }
            differences.Add(new DifferenceEntry(d.Kind, d.Subject, d.Expected, d.Actual, cause) { Remedy = d.Remedy });
        }
        var ready = state.Ports.Values.Count(p => p.Stage == PortStage.Ready);
        var result = new Verification(time.GetUtcNow(), history.Path, state.Ordering, bridge.Bridge, state.Flows.Programmed.Count, ready,
            ready - kernel.Pods.Count, differences.ToImmutable());
        return (result, FeatureJournal.All.Select(featureJournal => featureJournal.RecordingDelay(state)).DefaultIfEmpty().Max());
    }
}
