using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.History;

/// <summary>Finds the flows that were on the bridge at a moment, including foreign ones, and their causes.</summary>
public sealed class FlowFinder(NodeHistory history)
{
    /// <summary>Limits a response to a readable length.</summary>
    public const int MaxCauses = 20;

    private readonly CauseFinder _causes = new(history);

    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task<FlowFindings> FindAsync(FlowQuery query, PastState past, CancellationToken cancellationToken)
    {
        var texts = await history.Journal.ReadTextsAsync(past.State.Flows.Programmed, cancellationToken);
        var matching = texts.Where(t => Flow.TryParse(t.Value, out var flow, out _) && query.Matches(flow)).ToList();
        if (matching.Count == 0)
            return await ExplainNoMatchAsync(query, past, cancellationToken);
        // Flows with the same cookie from the same bundle have one cause: look it up once.
        var orderings = await history.TextOrderingsAsync([.. matching.Select(t => t.Key)], cancellationToken);
        var groups = matching.GroupBy(t => (Flow.Parse(t.Value).Cookie, Ordering: orderings.GetValueOrDefault(t.Key))).ToList();
        var findings = ImmutableArray.CreateBuilder<FlowFinding>();
        foreach (var group in groups.OrderByDescending(g => g.Key.Ordering).Take(MaxCauses))
        {
            var cause = await _causes.ExplainFlowAsync(group.First().Value, group.Key.Cookie, past.State, cancellationToken);
            findings.Add(new FlowFinding([.. group.Select(t => t.Value).Order(StringComparer.Ordinal)], cause.Owner, cause.OwnerName, cause.Chain));
        }
        return new FlowFindings(findings.ToImmutable(), groups.Count - findings.Count, null, null);
    }

    private async Task<FlowFindings> ExplainNoMatchAsync(FlowQuery query, PastState past, CancellationToken cancellationToken)
    {
        var drift = await FindDriftAsync(query, past, cancellationToken);
        var owner = query.Cookie is { } cookie ? await _causes.OwnerOfAsync(cookie, cancellationToken) : null;
        if (owner is null)
            return new FlowFindings([], 0, UnknownFlowMessage(query, drift is not null), drift);
        var ownerName = FlowOwners.DisplayName(past.State, owner);
        return new FlowFindings(
            [new FlowFinding([], owner, ownerName, await _causes.ExplainEntityAsync(owner.Value, past.Moment, cancellationToken))], 0,
            $"no flow with this cookie was on the bridge then; the cookie stands for {ownerName}", drift);
    }

    private static string UnknownFlowMessage(FlowQuery query, bool isDrift)
    {
        var message = query.Cookie switch
        {
            null => "Fabric programmed no such flow",
            { } cookie when Cookie.TryRead(cookie, out _) => $"0x{cookie:x} looks like one of Fabric's cookies, but this journal has no record of its owner",
            { } cookie => $"0x{cookie:x} is not one of Fabric's cookies, which begin with 0xf",
        };
        return message + (isDrift ? "" : "; the journal has no record of another program adding it either");
    }

    /// <summary>The newest event that reports such a flow as drift.</summary>
    private async Task<CauseLink?> FindDriftAsync(FlowQuery query, PastState past, CancellationToken cancellationToken)
    {
        if (past.State.Bridge.Configured is not { } bridge)
            return null;
        var criterion = new EventCriterion.All(new EventCriterion.InStream(FlowRecorder.Id(bridge.Bridge)), new EventCriterion.ManifestName("drift-found"));
        var search = new EventSearch(criterion, Through: past.Moment.Ordering, NewestFirst: true);
        foreach (var e in await history.FindAsync(search, cancellationToken))
        {
            if (e.Event is FlowEvent.DriftFound drift && drift.Found.Any(f => Flow.TryParse(f, out var flow, out _) && query.Matches(flow)))
                return CauseLink.Of(e);
        }
        return null;
    }
}

/// <summary>Matching flows that have one cause.</summary>
/// <param name="Owner">The entity that owns the flows; null if unknown.</param>
/// <param name="OwnerName">The owner's display name.</param>
/// <param name="Chain">From the OpenFlow bundle that programmed the flows back to the request.</param>
public sealed record FlowFinding(ImmutableArray<string> Flows, PersistenceId? Owner, [property: JsonPropertyName("words")] string OwnerName, CauseChain Chain);

/// <summary>The result of a <see cref="FlowQuery"/>.</summary>
/// <param name="Findings">The flows that were on the bridge, by cause.</param>
/// <param name="OmittedCount">How many further causes were omitted.</param>
/// <param name="Remark">An explanation if no flow matched; otherwise null.</param>
/// <param name="Drift">The newest event that reports such a flow as drift; null if there is none.</param>
public sealed record FlowFindings(ImmutableArray<FlowFinding> Findings,
    [property: JsonPropertyName("others")] int OmittedCount, string? Remark, CauseLink? Drift);
