using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>
/// Serializes <see cref="NodeState"/> as a journal snapshot, whose sequence number is the journal position of the last applied event.
/// </summary>
public static class NodeStateSnapshot
{
    public const string Manifest = "node-state/1";

    public static PersistenceId Id { get; } = new("node-state", "all");

    /// <summary>One JSON object: the state's own properties, and one more for each stored slice (a feature's part of the state).</summary>
    public static Snapshot Of(NodeState state)
    {
        using var json = new MemoryStream();
        JsonSerializer.Serialize(json, state, NodeStateJson.Default.NodeState);
        // Overwrite the closing brace.
        json.Position--;
        foreach (var slice in state.Slices)
        {
            if (slice.SnapshotProperty is not var (name, type))
                continue;
            json.Write(Encoding.UTF8.GetBytes($",\"{name}\":"));
            JsonSerializer.Serialize(json, slice, type);
        }
        json.WriteByte((byte)'}');
        return new Snapshot(Id, state.Ordering, Manifest, state.Hlc, json.ToArray());
    }

    /// <returns>Null if there is no snapshot, or if this version does not know its format: then replay the journal from its beginning.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static NodeState? Read(Snapshot? snapshot)
    {
        if (snapshot?.Manifest != Manifest)
            return null;
        try
        {
            var json = snapshot.Payload.Span;
            return WithSlices(JsonSerializer.Deserialize(json, NodeStateJson.Default.NodeState) ?? throw new JsonException("it is null"), json);
        }
        catch (JsonException e)
        {
            throw new JournalException("read the node state's snapshot", e.Message, isTransient: false);
        }
    }

    /// <summary>Reads the features' slices. One that an older snapshot lacks stays empty, and that of an unknown feature is skipped.</summary>
    private static NodeState WithSlices(NodeState state, ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString();
            if (state.Slices.FirstOrDefault(s => s.SnapshotProperty?.Name == name)?.SnapshotProperty is not var (_, type))
                reader.Skip();
            else if (JsonSerializer.Deserialize(ref reader, type) is IStateSlice slice)
                state = state.With(slice);
        }
        return state;
    }
}

/// <summary>How entities' states are written as snapshots.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(AddressPool.State), TypeInfoPropertyName = "AddressPoolState")]
[JsonSerializable(typeof(Bridge.State), TypeInfoPropertyName = "BridgeState")]
[JsonSerializable(typeof(Tunnel.State), TypeInfoPropertyName = "TunnelState")]
[JsonSerializable(typeof(NodeNetworks.State), TypeInfoPropertyName = "NodeNetworksState")]
[JsonSerializable(typeof(FlowRecorder.State), TypeInfoPropertyName = "FlowRecorderState")]
[JsonSerializable(typeof(AgentLifecycle.State), TypeInfoPropertyName = "AgentLifecycleState")]
[JsonSerializable(typeof(ClusterObserver.State), TypeInfoPropertyName = "ClusterObserverState")]
[JsonSerializable(typeof(PortState), TypeInfoPropertyName = "PortState")]
[JsonSerializable(typeof(NodeState), TypeInfoPropertyName = "NodeState")]
[JsonSerializable(typeof(PortRecord), TypeInfoPropertyName = "PortRecord")]
public sealed partial class NodeStateJson : JsonSerializerContext;
