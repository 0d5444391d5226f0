using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Computes the changes on a node between two moments, grouped by root cause.</summary>
/// <remarks>Compares the two states and reads only the streams of changed items, so the cost does not grow with the number of events in between.</remarks>
public sealed class NodeDifference
{
    private readonly NodeHistory _history;
    private readonly DiffScope _scope;
    private readonly PastState _before;
    private readonly PastState _after;
    private readonly CauseFinder _causes;

    private NodeDifference(NodeHistory history, DiffScope scope, PastState before, PastState after)
    {
        _history = history;
        _scope = scope;
        (_before, _after) = before.Moment.Ordering <= after.Moment.Ordering ? (before, after) : (after, before);
        _causes = new CauseFinder(history);
    }

    private long From => _before.Moment.Ordering;

    private long Through => _after.Moment.Ordering;

    /// <param name="to">The journal's newest moment if null; which of the two is the earlier one does not matter.</param>
    /// <exception cref="HistoryException">One of the moments is outside the journal's range.</exception>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static async Task<DiffResult> ComputeAsync(
        NodeHistory history, EventBound from, EventBound? to, DiffScope scope, CancellationToken cancellationToken)
    {
        var first = await history.StateAtAsync(from, cancellationToken);
        var second = await history.StateAtAsync(await history.FindMomentAsync(to, cancellationToken), cancellationToken, baseState: first);
        return await new NodeDifference(history, scope, first, second).BuildResultAsync(cancellationToken);
    }

    private async Task<DiffResult> BuildResultAsync(CancellationToken cancellationToken)
    {
        var node = _after.State.Agent?.Node ?? throw new HistoryException($"no agent had started yet at #{Through}");
        var members = (Before: await PastMembers.ReadAsync(_history.Journal, From, cancellationToken),
            After: await PastMembers.ReadAsync(_history.Journal, Through, cancellationToken));
        if (members.Before is null || members.After is null)
            members = (null, null);
        Change[] items = [.. Change.Diff(
            StateItems.Of(_before.State, members.Before).Where(_scope.Includes), StateItems.Of(_after.State, members.After).Where(_scope.Includes))];
        var flows = await FlowDifference.ComputeAsync(_history, _before.State, _after.State, _scope, cancellationToken);
        return new DiffResult(node, HistoricalResults.AsOf(_history, _before), HistoricalResults.AsOf(_history, _after),
            await GroupAsync([.. items, .. flows], cancellationToken),
            await CountTransientPodsAsync(cancellationToken),
            members.After is { } finalMembers ? await FindFlappingMembersAsync(finalMembers, items, cancellationToken) : []);
    }

    private async Task<ImmutableArray<ChangeGroup>> GroupAsync(IEnumerable<Change> differences, CancellationToken cancellationToken)
    {
        var causes = new Dictionary<CauseSelector, CauseEntry?>();
        var groups = new List<(CauseEntry? Cause, ChangeEntry Change)>();
        foreach (var difference in differences)
        {
            CauseEntry? cause = null;
            if (difference.Events is { } selector && !causes.TryGetValue(selector, out cause))
                causes[selector] = cause = await FindCauseAsync(selector, cancellationToken);
            groups.Add((cause, difference.Entry));
        }
        var merged = GroupsOf(groups);
        // A feature's own journal has its own order, so its groups are inserted by time.
        foreach (var feature in _scope.IsUnfiltered ? InstalledFeatures.Of<IJournalDiffSource>() : [])
        {
            foreach (var group in GroupsOf(await feature.ChangesAsync(_history, _before.Moment, _after.Moment, cancellationToken)))
            {
                var firstLater = merged.FindIndex(other => other.Cause is null || other.Cause.Time > group.Cause?.Time);
                merged = merged.Insert(firstLater < 0 ? merged.Count : firstLater, group);
            }
        }
        return [.. merged];

        static ImmutableList<ChangeGroup> GroupsOf(IEnumerable<(CauseEntry? Cause, ChangeEntry Change)> differences) =>
        [
            .. differences.GroupBy(d => (d.Cause?.Ordering, d.Cause?.Text)).OrderBy(g => g.Key.Ordering ?? long.MaxValue)
                .Select(g => new ChangeGroup(g.First().Cause, [.. g.Select(d => d.Change)])),
        ];
    }

    /// <summary>Finds the root cause of the last event between the moments that explains the change; null if there is none.</summary>
    private async Task<CauseEntry?> FindCauseAsync(CauseSelector selector, CancellationToken cancellationToken)
    {
        RecordedEvent? last = null;
        await foreach (var e in _history.ReadBackwardAsync(selector.Stream, Through, cancellationToken))
        {
            if (e.Ordering <= From)
                break;
            if (selector.IsDedicatedStream)
                last ??= e;
            if (!selector.Includes(e.Event))
                continue;
            last = e.Narrow(selector.Subject);
            break;
        }
        if (last is null)
            return null;
        var chain = await _causes.ExplainEventAsync(last, cancellationToken);
        var origin = chain.Origin!;
        return new CauseEntry(origin.Ordering, origin.Time, origin.Entity, origin.Text, origin.Correlation, chain.Object);
    }

    /// <summary>
    /// Counts the attachments that were both created and removed between the moments. Each attachment takes exactly one port number, so this is the number of
    /// port allocations minus those of attachments that exist at either moment.
    /// </summary>
    private async Task<int> CountTransientPodsAsync(CancellationToken cancellationToken)
    {
        if (_scope.Node is not null || _after.State.Bridge.Configured is not { } bridge)
            return 0;
        if (_scope.Pods is { } pods)
        {
            var attachments = new List<AttachmentId>();
            foreach (var pod in pods)
                attachments.AddRange(await new AttachmentFinder(_history).FindAsync(pod, cancellationToken));
            var transient = attachments.Where(a => !_before.State.Ports.ContainsKey(a) && !_after.State.Ports.ContainsKey(a));
            return await CountAllocationsAsync(transient, cancellationToken);
        }
        // Count the events without reading them: a week of a busy node has more than 50,000.
        var taken = new EventCriterion.All(new EventCriterion.InStream(Bridge.Id(bridge.Bridge)), new EventCriterion.ManifestName("ofport-taken"));
        var byHasOfPort = _before.State.Ports.Keys.Union(_after.State.Ports.Keys).Where(a => !HasOfPort(_before, a)).ToLookup(a => HasOfPort(_after, a));
        return (int)await _history.CountAsync(new EventSearch(taken, From + 1, Through), cancellationToken)
            - byHasOfPort[true].Count() - await CountAllocationsAsync(byHasOfPort[false], cancellationToken);
    }

    private static bool HasOfPort(PastState past, AttachmentId attachment) =>
        past.State.Ports.GetValueOrDefault(attachment)?.OfPort is not null;

    /// <summary>How many of the attachments took their port number between the moments.</summary>
    private async Task<int> CountAllocationsAsync(IEnumerable<AttachmentId> attachments, CancellationToken cancellationToken)
    {
        var count = 0;
        foreach (var attachment in attachments)
        {
            var assigned = new EventCriterion.All(new EventCriterion.InStream(Port.Id(attachment)), new EventCriterion.ManifestName("ofport-assigned"));
            count += (int)await _history.CountAsync(new EventSearch(assigned, From + 1, Through), cancellationToken);
        }
        return count;
    }

    private async Task<ImmutableArray<NodeName>> FindFlappingMembersAsync(
        PastMembers members, Change[] items, CancellationToken cancellationToken)
    {
        if (_scope.Pods is not null || _scope.FlowsOnly)
            return [];
        var flapping = new SortedSet<NodeName>();
        await foreach (var e in _history.ReadForwardAsync(ClusterObserver.Id(members.Source), From + 1, cancellationToken))
        {
            if (e.Ordering > Through)
                break;
            if (e.Event is ClusterEventObserved observed && observed.Payload.TryGetProperty("node", out var node)
                && NodeName.TryParse(node.GetString(), null, out var name) && (_scope.Node is null || _scope.Node == name))
                flapping.Add(name);
        }
        flapping.ExceptWith(items.Where(t => t.Entry.Kind == StateItems.Member).Select(t => new NodeName(t.Entry.Name)));
        return [.. flapping];
    }
}
