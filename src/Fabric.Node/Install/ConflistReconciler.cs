using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Agent.CniSpec;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Install;

/// <summary>Reconciles Fabric's entries in the network configuration list, and preserves third-party entries.</summary>
/// <param name="path">The list's file.</param>
/// <param name="binDir">The runtime's plugin directory; null if it is unknown, in which case no plugin can be queried.</param>
internal sealed class ConflistReconciler(string path, string? binDir, string socket, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan PluginTimeout = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, PluginVersions> _plugins = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _faults = new(StringComparer.Ordinal);
    private byte[]? _damaged;

    public string Path => path;

    public bool HasIptables { get; init; }

    /// <summary>The external edits to the file that the last result of <see cref="ComputeUpdateAsync"/> reverts.</summary>
    public ImmutableArray<string> RevertedEdits { get; private set; } = [];

    /// <summary>Whether that result replaces a file that is not a valid list.</summary>
    public bool ReplacesDamaged { get; private set; }

    /// <summary>The content to write; null if the file is already equivalent. Formatting is ignored, because other programs reformat the file.</summary>
    /// <exception cref="IOException">The file is unreadable or invalid. If its content is unchanged at the next call, it is replaced.</exception>
    public async Task<byte[]?> ComputeUpdateAsync()
    {
        var portmap = await VersionsOfAsync("portmap",
            reason => log.LogWarning("portmap is omitted from the network configuration, and Fabric serves hostPort itself: {Reason}", reason));
        var pluginVersions = new List<ImmutableArray<string>>();
        foreach (var type in Read() is { } before ? Conflist.ThirdPartyPlugins(before) : [])
        {
            pluginVersions.Add(await VersionsOfAsync(type,
                reason => log.LogWarning("the runtime can't call the third-party plugin {Plugin} in the network configuration: {Reason}", type, reason)));
        }
        // Querying the plugins takes time, so preserve entries that were added meanwhile.
        var existing = Read();
        var list = Conflist.Build(socket, portmap, existing, pluginVersions.Where(v => !v.IsEmpty), HasIptables);
        RevertedEdits = existing is null ? [] : [.. Conflist.RevertedEdits(existing, list)];
        ReplacesDamaged = existing is null && File.Exists(path);
        return existing is not null && JsonNode.DeepEquals(existing, list) ? null : Conflist.Encode(list);
    }

    private JsonObject? Read()
    {
        if (!File.Exists(path))
            return null;
        var content = File.ReadAllBytes(path);
        try
        {
            return Conflist.Read(content);
        }
        catch (JsonException e)
        {
            if (_damaged?.AsSpan().SequenceEqual(content) == true)
                return null;
            // Another program may be in the middle of writing the file.
            _damaged = content;
            throw new IOException($"{path} is not a network configuration list: {CniJson.SyntaxFault(e)}", e);
        }
    }

    /// <summary>The versions that a plugin supports. If it rejected the list's version, no pod could be started or deleted.</summary>
    /// <param name="logFault">Gets the reason, once, if the plugin does not answer or has no version in common with Fabric.</param>
    /// <returns>Empty if the plugin is not installed, does not answer, or supports none of Fabric's versions.</returns>
    private async Task<ImmutableArray<string>> VersionsOfAsync(string type, Action<string> logFault)
    {
        // Runtimes also reject a plugin type that contains a path.
        if (binDir is null || type.Contains('/'))
            return [];
        if (!_plugins.TryGetValue(type, out var plugin))
            _plugins[type] = plugin = new PluginVersions(System.IO.Path.Combine(binDir, type), PluginTimeout, time);
        try
        {
            var versions = await plugin.GetSupportedAsync();
            if (!versions.IsEmpty && Conflist.CommonVersions(versions).IsEmpty)
                throw new IOException($"it speaks CNI {string.Join(", ", versions)}, and Fabric {string.Join(", ", Conflist.Versions)}");
            _faults.Remove(type);
            return versions;
        }
        catch (IOException e)
        {
            if (_faults.GetValueOrDefault(type) != e.Message)
                logFault(e.Message);
            _faults[type] = e.Message;
            return [];
        }
    }
}
