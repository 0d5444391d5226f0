using Fabric.Actors;
using Fabric.History;
using Fabric.History.Tests;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>Writes a feature's journal beside a node's, as its agent would.</summary>
internal static class WrittenFeatureJournal
{
    public static async Task AppendAsync(FeatureJournal kind, WrittenNode node, long sequenceNr, DateTimeOffset at, IEvent e)
    {
        await using var journal = SqliteNodeJournal.Open(kind.SiblingPath(node.Path));
        var (stream, catalog) = (new PersistenceId(kind.Events.StreamKind!, node.Name.Value), kind.Events.SeparateCatalog!);
        var envelope = new EventEnvelope
        {
            Stream = stream, SequenceNr = sequenceNr, CommitId = new CommitId(node.Name.Value, 7, sequenceNr),
            Hlc = new Hlc(at.ToUnixTimeMilliseconds(), 0), WallTime = at, Manifest = catalog.ManifestOf(e),
            Correlation = CorrelationId.None, Crc32C = 0, Payload = catalog.Encode(e),
        }.WithChecksum();
        Assert.IsType<AppendOutcome.Appended>(await journal.AppendAsync(new Append(stream, sequenceNr - 1, [envelope], Durability.Process, []), default));
    }
}
