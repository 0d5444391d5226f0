using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Stores the faults, object changes and Services that <c>fabric why</c> reads (docs/journal-format.md, "The journal of evidence").</summary>
public sealed class EvidenceJournal : FeatureJournal
{
    private const int ObjectsPerChunk = 200;

    public static EvidenceJournal Instance { get; } = new();

    public override string Title => "evidence";

    public override string FileName => "evidence.db";

    public override FeatureEvents Events { get; } = new EvidenceEvents();

    public override PersistenceId SnapshotId { get; } = new("evidence-state", "all");

    public override string SnapshotManifest => EvidenceEvents.SnapshotManifest;

    public override IStateSlice Empty => EvidenceState.Empty;

    public override bool IsPartOfState => false;

    public override IStateSlice Read(Snapshot snapshot) => EvidenceState.Empty.Apply(
        JsonSerializer.Deserialize(snapshot.Payload.Span, EvidenceJson.Default.EvidenceRecorded) ?? throw new JsonException("it is null"));

    public override IEnumerable<int> Write(IStateSlice state, IBufferWriter<byte> output)
    {
        var all = ((EvidenceState)state).ToEvent();
        using var writer = new Utf8JsonWriter(output);
        writer.WriteStartObject();
        var rest = JsonSerializer.SerializeToElement(all with { Services = default, Slices = default }, EvidenceJson.Default.EvidenceRecorded);
        foreach (var property in rest.EnumerateObject())
            property.WriteTo(writer);
        var chunks = WriteArray(writer, "services", all.Services, EvidenceJson.Default.ServiceRecord)
            .Concat(WriteArray(writer, "slices", all.Slices, EvidenceJson.Default.SliceRecord));
        foreach (var chunk in chunks)
            yield return chunk;
        writer.WriteEndObject();
    }

    public override IStateSlice Apply(IStateSlice state, long sequenceNr, IEvent e) => ((EvidenceState)state).Apply((EvidenceRecorded)e);

    public override TimeSpan RecordingDelay(NodeState state) => TimeSpan.Zero;

    private static IEnumerable<int> WriteArray<T>(Utf8JsonWriter writer, string name, ImmutableArray<T> values, JsonTypeInfo<T> json)
    {
        writer.WriteStartArray(name);
        foreach (var chunk in values.Chunk(ObjectsPerChunk))
        {
            foreach (var value in chunk)
                JsonSerializer.Serialize(writer, value, json);
            yield return chunk.Length;
        }
        writer.WriteEndArray();
    }
}
