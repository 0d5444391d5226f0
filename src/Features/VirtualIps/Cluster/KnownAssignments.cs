using System.Text.Json;

namespace Fabric.VirtualIps;

/// <summary>Which node answers for which address, as one agent knows it.</summary>
/// <param name="SequenceNr">The last event of the stream that the state includes.</param>
/// <param name="State">Null in an answer to an agent that knows as much.</param>
public sealed record KnownAssignments(long SequenceNr, AddressAssignments.State? State)
{
    /// <summary>This, as JSON for an agent that has read the stream up to an event.</summary>
    public byte[] ToJson(long after) =>
        JsonSerializer.SerializeToUtf8Bytes(SequenceNr > after ? this : this with { State = null }, VirtualIpStateJson.Default.KnownAssignments);

    /// <exception cref="JsonException">It is no such answer.</exception>
    public static KnownAssignments Parse(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(json, VirtualIpStateJson.Default.KnownAssignments) ?? throw new JsonException("the answer is empty");
}
