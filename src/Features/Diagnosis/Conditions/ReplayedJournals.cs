using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The node journals that one diagnosis replays. A node has several in a row if it was reinstalled, or if its archive has a gap.</summary>
internal sealed class ReplayedJournals(EvidenceSource source) : IAsyncDisposable
{
    private readonly Dictionary<NodeName, List<(DateTimeOffset From, NodeHistory History)>> _nodes = [];

    public IEnumerable<NodeName> Nodes => _nodes.Keys;

    /// <summary>Each node's journal for a time.</summary>
    public Dictionary<NodeName, NodeHistory> HistoriesAt(DateTimeOffset time) =>
        _nodes.ToDictionary(node => node.Key, node => node.Value.FindLast(journal => journal.From <= time).History);

    /// <returns>Whether any additional journal was opened.</returns>
    public async Task<bool> AddAsync(IEnumerable<NodeName> nodes)
    {
        var added = await source.GetJournalsAsync(nodes.Except(Nodes));
        foreach (var (node, newest) in added)
        {
            var journals = _nodes[node] = [];
            foreach (var (path, from) in source.PeriodsOf(node).Select(period => (period.Journal, period.From)).DefaultIfEmpty((newest, default)))
                journals.Add((journals.Count == 0 ? DateTimeOffset.MinValue : from, await NodeHistory.OpenAsync(path, source.Cancellation)));
        }

        return added.Count > 0;
    }

    /// <summary>Replays the journals, restarting wherever a node switches to its next journal, or is given up.</summary>
    /// <returns>For each packet its results, oldest first.</returns>
    public async Task<Dictionary<PacketQuery, List<ReplayedOutcome>>> ReplayAsync(IReadOnlyCollection<PacketQuery> packets)
    {
        var results = new Dictionary<PacketQuery, List<ReplayedOutcome>>();
        var givenUp = Nodes.Select(source.GivenUpAt).OfType<DateTimeOffset>().Where(time => time > source.Range.Since && time < source.EndTime);
        var starts = _nodes.Values.SelectMany(journals => journals, (_, journal) => journal.From).Union(givenUp).Order().ToList();
        foreach (var (index, start) in starts.Index())
        {
            var (since, until) = (index == 0 ? source.Range.Since : start, index + 1 < starts.Count ? starts[index + 1] : source.Range.Until);
            // The last state of a dead node has pods whose addresses other nodes' pods may have by now.
            var histories = HistoriesAt(start).Where(node => !(source.GivenUpAt(node.Key) <= since)).Select(node => node.Value);
            foreach (var (packet, part) in await PacketReplay.ListOutcomesAsync(histories, packets, since, until, source.Cancellation))
                results[packet] = [.. results.GetValueOrDefault(packet, []), part[0] with { From = start }, .. part[1..]];
        }

        return results;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (_, history) in _nodes.Values.SelectMany(journals => journals))
            await history.DisposeAsync();
    }
}
