using System.Text.Json;

namespace Fabric.VirtualIps;

/// <summary>Which node announces each virtual IP, as known to one agent.</summary>
/// <param name="SequenceNr">The last event of the stream that the state includes.</param>
/// <param name="State">Null in a response to an agent that is already up to date.</param>
public sealed record KnownAssignments(long SequenceNr, AddressAssignments.State? State)
{
    /// <summary>Serializes this as JSON for an agent that has read the stream up to an event.</summary>
    public byte[] ToJson(long after) =>
        JsonSerializer.SerializeToUtf8Bytes(SequenceNr > after ? this : this with { State = null }, VirtualIpStateJson.Default.KnownAssignments);

    /// <exception cref="JsonException">The JSON is not a valid response.</exception>
    public static KnownAssignments Parse(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(json, VirtualIpStateJson.Default.KnownAssignments) ?? throw new JsonException("the response is empty");
}
