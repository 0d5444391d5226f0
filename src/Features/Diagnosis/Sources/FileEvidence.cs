using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Reads the evidence for <c>fabric why</c> offline, from journals and the files beside them, such as those in a support bundle.</summary>
internal sealed class FileEvidence(Dictionary<NodeName, string> journals, ImmutableArray<KnownNode> nodes, EvidenceQuery range, DateTimeOffset now,
    CancellationToken cancellationToken) : EvidenceSource(nodes, range, now, cancellationToken)
{
    /// <summary>Why the files are read although an agent runs; null if none was asked.</summary>
    public string? AgentFault { get; set; }

    public override IEnumerable<EvidenceGap> Gaps =>
        AgentFault is null ? [] : [EvidenceGap.Always($"Only this node's files were read, because {AgentFault}.")];

    /// <param name="range">Computes the time range, given the time of the newest evidence.</param>
    public static async Task<FileEvidence> OpenAsync(
        IReadOnlyList<(NodeName Node, string Journal)> journals, Func<DateTimeOffset, EvidenceQuery> range, CancellationToken cancellationToken)
    {
        var (nodes, newest) = (new OrderedDictionary<NodeName, KnownNode>(), DateTimeOffset.MinValue);
        foreach (var (node, path) in journals)
        {
            await using var history = await NodeHistory.OpenAsync(path, cancellationToken);
            newest = new[] { newest, history.Extent.LastTime!.Value, RecordedUntil(path) }.Max();
            // The first journal's tunnel peers usually include all other nodes.
            if (nodes.ContainsKey(node))
                continue;
            foreach (var discovered in await KnownNode.ReadAsync(node, history, cancellationToken))
                nodes.TryAdd(discovered.Name, discovered);
        }
        var source = new FileEvidence(journals.ToDictionary(), [.. nodes.Values], range(newest), newest, cancellationToken);
        await source.ReadPrefixesAsync();
        return source;
    }

    protected override Task<string> FindJournalAsync(NodeName node) =>
        Task.FromResult(journals.GetValueOrDefault(node) ?? throw new HistoryException("its journal was not given; add it with --journal"));

    private static DateTimeOffset RecordedUntil(string journal)
    {
        try
        {
            return TrafficFile.PathForJournal(journal) is var path && File.Exists(path) ? AttemptReader.RecordedUntil(path) : default;
        }
        catch (JournalException)
        {
            // Damaged flow records are reported later, when the connection attempts are read from them.
            return default;
        }
    }
}
