using System.Buffers;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.DomainNames;

/// <summary>A node's journal of DNS answers (docs/journal-format.md, "The journal of DNS answers").</summary>
public sealed class DnsHistory : FeatureJournal
{
    private const int AnswersPerChunk = 200;

    public static DnsHistory Instance { get; } = new();

    public override string Title => "DNS answers";

    public override string FileName => "dns.db";

    public override FeatureEvents Events { get; } = new DnsEvents();

    public override PersistenceId SnapshotId { get; } = new("dns-answers", "all");

    public override string SnapshotManifest => DnsEvents.SnapshotManifest;

    public override IStateSlice Empty => DnsState.Empty;

    public override IStateSlice Read(Snapshot snapshot) =>
        DnsState.Empty.Apply(JsonSerializer.Deserialize(snapshot.Payload.Span, DnsJson.Default.DnsAnswersChanged) ?? throw new JsonException("it is null"));

    public override IEnumerable<int> Write(IStateSlice state, IBufferWriter<byte> output)
    {
        using var writer = new Utf8JsonWriter(output);
        writer.WriteStartObject();
        writer.WriteStartArray("pods");
        foreach (var (attachment, pod) in ((DnsState)state).Pods)
        {
            foreach (var chunk in pod.All.Chunk(AnswersPerChunk).DefaultIfEmpty([]))
            {
                JsonSerializer.Serialize(writer, new PodAnswersChanged(attachment, pod.Pod, [.. chunk], [], []), DnsJson.Default.PodAnswersChanged);
                yield return chunk.Length;
            }
        }

        writer.WriteEndArray();
        writer.WriteStartArray("gone");
        writer.WriteEndArray();
        writer.WriteEndObject();
    }

    public override IStateSlice Apply(IStateSlice state, long sequenceNr, IEvent e) => ((DnsState)state).Apply((DnsAnswersChanged)e);

    /// <summary>Zero, because <c>fabric verify</c> does not compare the flows for resolved addresses.</summary>
    public override TimeSpan RecordingDelay(NodeState state) => TimeSpan.Zero;
}
