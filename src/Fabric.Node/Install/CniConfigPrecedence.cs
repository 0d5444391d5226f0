using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fabric.Node.Install;

/// <summary>Determines which network configuration in a directory the container runtime uses for pods.</summary>
/// <remarks>
/// containerd (go-cni, loadFromConfDir) and CRI-O (ocicni, loadNetworks) read the files that end in .conf, .conflist or .json, sorted bytewise by name. The
/// first is the pod network, even if containerd's <c>max_conf_num</c> adds more. CRI-O skips invalid files, whereas containerd then has no network at all.
/// CRI-O's <c>cni_default_network</c> selects a network by name instead, as podman always does.
/// </remarks>
public static class CniConfigPrecedence
{
    private static readonly string[] Extensions = [".conf", ".conflist", ".json"];

    /// <summary>Meta plugins, which delegate to other plugins that they find by file or by name.</summary>
    private static readonly string[] MetaPlugins = ["multus", "multus-shim"];

    /// <summary>Whether runtimes read a file of this name.</summary>
    public static bool IsConfiguration(string file) => Extensions.Contains(Path.GetExtension(file));

    /// <summary>Why pods do not get the network of Fabric's configuration; null if they do.</summary>
    /// <param name="fabricPath">The path of Fabric's configuration.</param>
    /// <param name="defaultNetwork">The network name that the runtime is configured to use; empty if it uses the first file.</param>
    /// <param name="isIgnored">Selects the paths of files that will be gone.</param>
    /// <exception cref="IOException">A file can't be read.</exception>
    public static string? FindFault(string fabricPath, string defaultNetwork, Func<string, bool>? isIgnored = null)
    {
        if (defaultNetwork.Length > 0)
        {
            return defaultNetwork == Conflist.Network ? null
                : $"pods don't get Fabric's network: CRI-O's cni_default_network is \"{defaultNetwork}\"; remove it, or set it to \"{Conflist.Network}\"";
        }
        var name = Path.GetFileName(fabricPath);
        var files = Directory.GetFiles(Path.GetDirectoryName(fabricPath)!).Where(f => IsConfiguration(f) && isIgnored?.Invoke(f) != true)
            .ToDictionary(f => Path.GetFileName(f), StringComparer.Ordinal);
        var first = files.Keys.Order(StringComparer.Ordinal).FirstOrDefault(name);
        if (string.CompareOrdinal(first, name) >= 0)
            return null;
        var hint = $"remove {first}, or give it a name that comes after {name}";
        if (ReadPlugins(files[first]) is not { Length: > 0 } plugins)
            return $"{first} is not a network configuration and comes before {name}: containerd then uses none, and no pod starts; {hint}";
        if (plugins.Select(p => MissingDelegateOf(p, fabricPath)).OfType<string>().FirstOrDefault() is { } missing)
            return $"no pod starts: Multus' {first} names {missing}, which is gone; restart Multus, or {hint}";
        if (plugins.Any(p => CallsFabric(p) || (MetaPlugins.Contains(TypeOf(p)) && MayDelegateToFabric(p, name, files))))
            return null;
        return $"pods don't get Fabric's network: the runtime uses {first}, which comes before {name} and calls {string.Join(", ", plugins.Select(TypeOf))}; {hint}";
    }

    /// <returns>Empty if a runtime would refuse the file.</returns>
    private static JsonObject[] ReadPlugins(string file)
    {
        try
        {
            var content = JsonNode.Parse(File.ReadAllBytes(file), null, new JsonDocumentOptions { AllowDuplicateProperties = false });
            JsonObject[] plugins = [.. (content?["plugins"] as JsonArray ?? [content?.DeepClone()]).OfType<JsonObject>()];
            return plugins.All(p => TypeOf(p).Length > 0) ? plugins : [];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return [];
        }
    }

    /// <summary>Whether a configuration uses Fabric's plugin, directly or in an embedded copy of Fabric's list.</summary>
    private static bool CallsFabric(JsonNode? configuration) => configuration switch
    {
        JsonObject o => TypeOf(o) == Conflist.Plugin || o.Any(p => CallsFabric(p.Value)),
        JsonArray a => a.Any(CallsFabric),
        _ => false,
    };

    /// <summary>
    /// Whether Multus may delegate to Fabric without an embedded copy of the list. <c>clusterNetwork</c> is a path, a file name with or without its extension,
    /// or an API object, which only Multus can resolve.
    /// </summary>
    private static bool MayDelegateToFabric(JsonObject multus, string fabricFile, Dictionary<string, string> files)
    {
        if (multus["clusterNetwork"]?.ToString() is not { Length: > 0 } clusterNetwork)
            return multus["delegates"] is null;
        var delegateFile = files.Keys.FirstOrDefault(f => f == Path.GetFileName(clusterNetwork) || Path.GetFileNameWithoutExtension(f) == clusterNetwork);
        return delegateFile is null || delegateFile == fabricFile || ReadPlugins(files[delegateFile]).Any(CallsFabric);
    }

    /// <returns>Null unless Multus' default network is a file of this directory that no longer exists.</returns>
    private static string? MissingDelegateOf(JsonObject plugin, string fabricPath)
    {
        var path = MetaPlugins.Contains(TypeOf(plugin)) ? plugin["clusterNetwork"]?.ToString() ?? "" : "";
        var (file, isBeside) = (Path.GetFileName(path), Path.GetDirectoryName(path)?.EndsWith("/cni/net.d", StringComparison.Ordinal) == true);
        var local = Path.Join(Path.GetDirectoryName(fabricPath), file);
        return isBeside && IsConfiguration(file) && local != fabricPath && !File.Exists(local) ? file : null;
    }

    private static string TypeOf(JsonObject plugin) => plugin["type"]?.ToString() ?? "";
}
