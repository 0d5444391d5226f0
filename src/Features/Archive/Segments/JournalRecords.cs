using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>
/// Encodes a journal's events, snapshots and interned texts as records of an archive segment. This is a storage format (docs/reference/archive-format.md).
/// </summary>
internal static class JournalRecords
{
    public const string NodeJournal = "journal.db", Event = "event", State = "state", Text = "text";

    public static void Write(BinaryWriter value, EventEnvelope e)
    {
        string[] texts = [e.Stream.Value, e.CommitId.Writer, e.Manifest, e.Correlation.Value, e.Causation?.Stream.Value ?? ""];
        long[] numbers =
            [e.SequenceNr, e.CommitId.Incarnation, e.CommitId.Counter, (long)e.Hlc.Bits, e.WallTime.ToUnixTimeMilliseconds(), e.Causation?.SequenceNr ?? 0];
        Array.ForEach(texts, value.Write);
        Array.ForEach(numbers, value.Write7BitEncodedInt64);
        value.Write(e.ObjectRef is not null);
        if (e.ObjectRef is { } source)
            Array.ForEach([source.Kind, source.Namespace, source.Name, source.Uid, source.ResourceVersion], value.Write);
        value.Write(e.Crc32C);
        value.Write(e.Payload.Span);
    }

    public static EventEnvelope ReadEvent(long ordering, BinaryReader value)
    {
        var (stream, writer, manifest, correlation, cause) = (Next(), Next(), Next(), Next(), Next());
        return new EventEnvelope
        {
            Ordering = ordering,
            Stream = PersistenceId.Parse(stream),
            Manifest = manifest,
            Correlation = new CorrelationId(correlation),
            SequenceNr = value.Read7BitEncodedInt64(),
            CommitId = new CommitId(writer, value.Read7BitEncodedInt64(), value.Read7BitEncodedInt64()),
            Hlc = new Hlc((ulong)value.Read7BitEncodedInt64()),
            WallTime = DateTimeOffset.FromUnixTimeMilliseconds(value.Read7BitEncodedInt64()),
            Causation = value.Read7BitEncodedInt64() is var number && cause.Length > 0 ? new Causation(PersistenceId.Parse(cause), number) : null,
            ObjectRef = value.ReadBoolean() ? new ObjectRef(Next(), Next(), Next(), Next(), Next()) : null,
            Crc32C = value.ReadUInt32(),
            Payload = ReadRest(value),
        };

        string Next() => value.ReadString();
    }

    public static void Write(BinaryWriter value, Snapshot state)
    {
        value.Write(state.Stream.Value);
        value.Write(state.Manifest);
        value.Write7BitEncodedInt64((long)state.Hlc.Bits);
        value.Write(state.Payload.Span);
    }

    public static Snapshot ReadState(long ordering, BinaryReader value) =>
        new(PersistenceId.Parse(value.ReadString()), ordering, value.ReadString(), new Hlc((ulong)value.Read7BitEncodedInt64()), ReadRest(value));

    public static void Write(BinaryWriter value, StoredText text)
    {
        value.Write(text.Text.Text);
        value.Write7BitEncodedInt64(text.LastOrdering);
        value.Write(text.IsIntact);
    }

    public static StoredText ReadText(long id, BinaryReader value) => new(new(id, value.ReadString()), value.Read7BitEncodedInt64(), value.ReadBoolean());

    private static byte[] ReadRest(BinaryReader value) => value.ReadBytes((int)(value.BaseStream.Length - value.BaseStream.Position));
}
