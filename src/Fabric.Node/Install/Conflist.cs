using System.Collections.Immutable;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Datapath.Drivers;
using Fabric.Messages.Cni;

namespace Fabric.Node.Install;

/// <summary>The network configuration list that a runtime gives Fabric's plugin (CNI SPEC 1.1, section 1).</summary>
/// <remarks>
/// Other programs edit the list too: service meshes (istio-cni, linkerd-cni) append their plugin, watch the file, and append it again if it is removed. So
/// everything that Fabric did not write is preserved.
/// </remarks>
public static class Conflist
{
    /// <summary>The plugin type that selects Fabric in a configuration.</summary>
    public const string Plugin = "fabric-cni";

    /// <summary>The network's name, by which a runtime's configuration can select it.</summary>
    public const string Network = "pods";

    /// <summary>The newest CNI version of runtimes that ignore <c>cniVersions</c>: libcni before 1.2, in containerd 1.6 and 1.7.</summary>
    private const string MaxLegacyVersion = "1.0.0";

    private const string Portmap = "portmap";

    private const string HostPorts = "portMappings";

    private const string Bandwidth = "bandwidth";

    private const string Capabilities = "capabilities";

    private const string Socket = "agentSocket";

    private static readonly JsonSerializerOptions Indented =
        new() { WriteIndented = true, IndentSize = 2, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The CNI versions that Fabric's plugin supports in a list, ascending.</summary>
    public static ImmutableArray<string> Versions { get; } = [.. CniProtocol.SupportedVersions.ToArray().Where(v => !CniProtocol.IsLegacyVersion(v))];

    /// <summary>The versions that both Fabric's plugin and another plugin support, ascending.</summary>
    public static ImmutableArray<string> CommonVersions(ImmutableArray<string> versions) =>
        [.. Versions.Where(v => versions.Contains(v))];

    /// <summary>Parses an existing list.</summary>
    /// <exception cref="JsonException">A runtime would reject the list.</exception>
    public static JsonObject Read(ReadOnlySpan<byte> content)
    {
        if (JsonNode.Parse(content, null, new JsonDocumentOptions { AllowDuplicateProperties = false }) is not JsonObject list)
            throw new JsonException("it is not a JSON object");
        if (list["plugins"] is not JsonArray plugins || plugins.Any(p => TypeOf(p) is null))
            throw new JsonException("its \"plugins\" are not a list of plugins with a \"type\"");
        return list;
    }

    /// <summary>The types of the third-party plugins in a list.</summary>
    public static ImmutableArray<string> ThirdPartyPlugins(JsonObject list) => [.. PluginsOf(list).Where(p => !IsManaged(p)).Select(p => TypeOf(p)!)];

    /// <summary>Whether Fabric's plugin is in a list.</summary>
    public static bool HasFabricPlugin(JsonObject list) => PluginsOf(list).Any(p => TypeOf(p) == Plugin);

    /// <param name="socket">The agent's socket, written only if it is not the default.</param>
    /// <param name="portmap">The versions that the host's portmap supports, including at least one of Fabric's; empty to omit portmap.</param>
    /// <param name="existing">The existing list, whose third-party content is preserved; null if there is none.</param>
    /// <param name="pluginVersions">The supported versions of each third-party plugin, where known.</param>
    /// <param name="hasIptables">Whether the host has iptables.</param>
    /// <remarks>
    /// A runtime calls all plugins of a list with the same version: the highest of <c>cniVersions</c> that it supports, or <c>cniVersion</c> if it ignores that
    /// key. From 1.1.0 on it also calls STATUS. If portmap is installed it serves hostPort, because the pods that it has set up need it for their teardown.
    /// Otherwise Fabric's plugin does.
    /// </remarks>
    public static JsonObject Build(
        string socket, ImmutableArray<string> portmap, JsonObject? existing, IEnumerable<ImmutableArray<string>> pluginVersions, bool hasIptables = false)
    {
        var plugins = existing is null ? [] : PluginsOf(existing).ToList();
        var ownIndex = plugins.FindIndex(p => TypeOf(p) == Plugin);
        var before = plugins.Take(Math.Max(ownIndex, 0)).Where(p => !IsManaged(p)).ToArray();
        var after = plugins.Skip(Math.Max(ownIndex, 0)).Where(p => !IsManaged(p)).ToArray();
        var hasPortmap = before.Concat(after).Any(p => TypeOf(p) == Portmap);
        var fabric = FabricEntry(ownIndex < 0 ? null : plugins[ownIndex], socket, servesHostPorts: portmap.IsEmpty && !hasPortmap,
            shapesIngress: !before.Concat(after).Any(ShapesIngress));
        JsonObject[] ownEntries = portmap.IsEmpty || hasPortmap ? [fabric] : [fabric, PortmapEntry(hasIptables)];
        var versions = Versions;
        foreach (var supported in portmap.IsEmpty ? pluginVersions : pluginVersions.Prepend(portmap))
            versions = [.. versions.Where(v => supported.Contains(v))];
        // Plugins without a common version can't be called anyway.
        if (versions.IsEmpty)
            versions = portmap.IsEmpty ? Versions : CommonVersions(portmap);
        var list = (JsonObject?)existing?.DeepClone() ?? [];
        list["cniVersion"] = versions.Contains(MaxLegacyVersion) ? MaxLegacyVersion : versions[^1];
        list["cniVersions"] = new JsonArray([.. versions.Select(v => JsonValue.Create(v))]);
        list["name"] = Network;
        list["plugins"] = new JsonArray([.. before.Concat(ownEntries).Concat(after).Select(p => p.DeepClone())]);
        return list;
    }

    /// <summary>Serializes a list.</summary>
    public static byte[] Encode(JsonObject list) => Encoding.UTF8.GetBytes(list.ToJsonString(Indented) + "\n");

    /// <summary>Describes each value that a rewrite replaces or restores, except values that are derived from other plugins.</summary>
    public static IEnumerable<string> RevertedEdits(JsonObject existing, JsonObject desired)
    {
        if (!JsonNode.DeepEquals(existing["name"], desired["name"]))
            yield return Change("name", existing["name"], desired["name"]);
        var (before, after) = (PluginsOf(existing).Select(TypeOf).ToArray(), PluginsOf(desired).Select(TypeOf).ToArray());
        if (!before.SequenceEqual(after))
            yield return $"the plugins were [{string.Join(", ", before)}] and are [{string.Join(", ", after)}]";
        var versions = desired["cniVersions"]!.AsArray();
        var existingVersions = existing["cniVersions"] as JsonArray ?? [];
        if (!versions.All(v => existingVersions.Any(g => JsonNode.DeepEquals(g, v))) || existingVersions.Any(g => !Versions.Contains($"{g}")))
            yield return Change("cniVersions", existing["cniVersions"], versions);
        if (!JsonNode.DeepEquals(existing["cniVersion"], desired["cniVersion"]) && $"{existing["cniVersion"]}" != MaxLegacyVersion)
            yield return Change("cniVersion", existing["cniVersion"], desired["cniVersion"]);
        if (PluginsOf(existing).FirstOrDefault(p => TypeOf(p) == Plugin) is not { } entry)
            yield break;
        var desiredEntry = PluginsOf(desired).First(p => TypeOf(p) == Plugin);
        if (!JsonNode.DeepEquals(entry[Socket], desiredEntry[Socket]))
            yield return Change(Socket, entry[Socket], desiredEntry[Socket]);
        if (entry[CniProtocol.ShapesIngressKey] is { } shapes && !JsonNode.DeepEquals(shapes, desiredEntry[CniProtocol.ShapesIngressKey]))
            yield return Change(CniProtocol.ShapesIngressKey, shapes, desiredEntry[CniProtocol.ShapesIngressKey]);
        if (!JsonNode.DeepEquals(entry[Capabilities], desiredEntry[Capabilities]))
            yield return Change(Capabilities, entry[Capabilities], desiredEntry[Capabilities]) + " (to disable a capability, set it to false)";

        static string Change(string key, JsonNode? oldValue, JsonNode? newValue) =>
            $"{key} was {oldValue?.ToJsonString() ?? "absent"} and is {newValue?.ToJsonString() ?? "absent"}";
    }

    /// <summary>Fabric's entry. Keys that the agent does not manage stay, and so do capabilities that are turned off.</summary>
    private static JsonObject FabricEntry(JsonNode? existing, string socket, bool servesHostPorts, bool shapesIngress)
    {
        var entry = (JsonObject?)existing?.DeepClone() ?? new JsonObject { ["type"] = Plugin };
        if (entry[Capabilities] is not JsonObject capabilities)
            entry[Capabilities] = capabilities = [];
        string[] served = servesHostPorts ? ["mac", "ips", Bandwidth, HostPorts] : ["mac", "ips", Bandwidth];
        foreach (var name in served.Where(name => capabilities[name]?.GetValueKind() != JsonValueKind.False))
            capabilities[name] = true;
        if (!servesHostPorts && capabilities[HostPorts]?.GetValueKind() != JsonValueKind.False)
            capabilities.Remove(HostPorts);
        if (socket == CniProtocol.DefaultSocketPath)
            entry.Remove(Socket);
        else
            entry[Socket] = socket;
        if (shapesIngress)
            entry.Remove(CniProtocol.ShapesIngressKey);
        else
            entry[CniProtocol.ShapesIngressKey] = false;
        return entry;
    }

    /// <summary>Whether this is the <c>bandwidth</c> plugin with ingress shaping. It fails if Fabric's root qdisc is already on the host veth.</summary>
    private static bool ShapesIngress(JsonNode plugin) => TypeOf(plugin) == Bandwidth
        && ((plugin[Capabilities] as JsonObject)?[Bandwidth]?.GetValueKind() == JsonValueKind.True || $"{plugin["ingressRate"]}" is not ("" or "0"));

    /// <summary>Whether Fabric wrote a plugin entry. A portmap entry with custom settings counts as third-party.</summary>
    private static bool IsManaged(JsonNode plugin) => TypeOf(plugin) == Plugin
        || JsonNode.DeepEquals(plugin, PortmapEntry(hasIptables: true)) || JsonNode.DeepEquals(plugin, PortmapEntry(hasIptables: false));

    /// <summary>
    /// Fabric's portmap entry. Its conditions exclude packets to virtual IPs from host port mappings. Their iptables syntax makes portmap choose that backend,
    /// so only a host with iptables gets them.
    /// </summary>
    private static JsonObject PortmapEntry(bool hasIptables)
    {
        var entry = new JsonObject { ["type"] = Portmap, [Capabilities] = new JsonObject { [HostPorts] = true } };
        foreach (var family in hasIptables ? (string[])["V4", "V6"] : [])
            entry[$"conditions{family}"] = new JsonArray("-m", "mark", "--mark", $"0x0/0x{ManagedAddress.PacketMark:x}");
        return entry;
    }

    private static IEnumerable<JsonNode> PluginsOf(JsonObject list) => list["plugins"]!.AsArray().Select(p => p!);

    private static string? TypeOf(JsonNode? plugin) =>
        (plugin as JsonObject)?["type"] is JsonValue value && value.TryGetValue<string>(out var type) && type.Length > 0 ? type : null;
}
