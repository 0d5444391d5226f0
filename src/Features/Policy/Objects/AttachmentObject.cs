using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A NetworkAttachmentDefinition (k8s.cni.cncf.io/v1), which Multus uses to attach pods to secondary networks. Read-only.</summary>
public sealed record AttachmentObject(ObjectMeta Metadata, AttachmentSpec? Spec = null) : IApiObject
{
    public static ResourceKind<AttachmentObject> Resource { get; } = new("k8s.cni.cncf.io", "v1", "NetworkAttachmentDefinition",
        "network-attachment-definitions", IsNamespaced: true, AttachmentJson.Default.AttachmentObject);

    /// <summary>
    /// The virtual network that its CNI configuration attaches to, or the <see cref="UserBridgePort.PolicyNetwork"/> for the type <c>ovs</c>. Null if it is
    /// neither, or if the configuration can't be parsed.
    /// </summary>
    public NetworkName? ParseNetwork()
    {
        try
        {
            using var json = JsonDocument.Parse(Spec?.Config ?? "{}");
            var root = json.RootElement;
            // If the configuration has no name, Multus uses the object's name.
            var name = TextOf(root, "name") is { Length: > 0 } given ? given : Metadata.Name;
            return NetworkOfPlugin(root, name) ?? (root.TryGetProperty("plugins", out var plugins) && plugins.ValueKind == JsonValueKind.Array
                ? plugins.EnumerateArray().Select(plugin => NetworkOfPlugin(plugin, name)).FirstOrDefault(n => n is not null)
                : null);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static NetworkName? NetworkOfPlugin(JsonElement plugin, string? name)
    {
        if (TextOf(plugin, "type") == UserBridgePort.PluginType)
            return NetworkName.TryParse(name, null, out var bridged) ? UserBridgePort.PolicyNetwork(bridged) : null;
        return NetworkName.TryParse(TextOf(plugin, "network"), null, out var network) ? network : null;
    }

    private static string? TextOf(JsonElement json, string member) =>
        json.TryGetProperty(member, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;
}

/// <param name="Config">A CNI configuration, or a list of them, as JSON.</param>
public sealed record AttachmentSpec(string? Config = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(AttachmentObject))]
internal sealed partial class AttachmentJson : JsonSerializerContext;
