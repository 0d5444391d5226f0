using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Agent.CniSpec;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Install;

/// <summary>Keeps Fabric's part of the network configuration list, and leaves the others' parts alone.</summary>
/// <param name="path">The list's file.</param>
/// <param name="binDir">Where the runtime looks for plugins; null if that is not known, and then no plugin can be asked.</param>
internal sealed class ConflistReconciler(string path, string? binDir, string socket, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan PluginPatience = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, PluginVersions> _plugins = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _faults = new(StringComparer.Ordinal);
    private byte[]? _damaged;

    public string Path => path;

    public bool HasIptables { get; init; }

    /// <summary>What the content that <see cref="ChangedAsync"/> gave last replaces or restores in the file.</summary>
    public ImmutableArray<string> Overruled { get; private set; } = [];

    /// <summary>Whether that content replaces a file that is no list.</summary>
    public bool ReplacesDamaged { get; private set; }

    /// <summary>What is to be written; null if the file says that already, in whatever format: others write it in their own.</summary>
    /// <exception cref="IOException">The file can't be read, or is no list. If it still has that content at the next call, it is to be replaced.</exception>
    public async Task<byte[]?> ChangedAsync()
    {
        var portmap = await VersionsOfAsync("portmap", "portmap is left out of the network configuration, and Fabric serves hostPort itself");
        var others = new List<ImmutableArray<string>>();
        foreach (var type in Read() is { } before ? Conflist.OthersIn(before) : [])
            others.Add(await VersionsOfAsync(type, $"{type}, which is not Fabric's, is in the network configuration, and the runtime can't call it"));
        // Plugins take their time to answer. What others have added to the list meanwhile stays too.
        var there = Read();
        var list = Conflist.Of(socket, portmap, there, others.Where(v => !v.IsEmpty), HasIptables);
        Overruled = there is null ? [] : [.. Conflist.Overruled(there, list)];
        ReplacesDamaged = there is null && File.Exists(path);
        return there is not null && JsonNode.DeepEquals(there, list) ? null : Conflist.Encode(list);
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
            // Somebody may be writing it just now.
            _damaged = content;
            throw new IOException($"{path} is not a network configuration list: {CniJson.SyntaxFault(e)}", e);
        }
    }

    /// <summary>The versions that a plugin speaks: with one that refuses the list's version no pod would start, or end.</summary>
    /// <param name="without">What it means that there is no common version.</param>
    /// <returns>Empty if it is not installed, does not say it, or speaks none of Fabric's.</returns>
    private async Task<ImmutableArray<string>> VersionsOfAsync(string type, string without)
    {
        // A runtime takes no path for a plugin's name either.
        if (binDir is null || type.Contains('/'))
            return [];
        if (!_plugins.TryGetValue(type, out var plugin))
            _plugins[type] = plugin = new PluginVersions(System.IO.Path.Combine(binDir, type), PluginPatience, time);
        try
        {
            var versions = await plugin.AskAsync();
            if (!versions.IsEmpty && Conflist.Common(versions).IsEmpty)
                throw new IOException($"it speaks CNI {string.Join(", ", versions)}, and Fabric {string.Join(", ", Conflist.Versions)}");
            _faults.Remove(type);
            return versions;
        }
        catch (IOException e)
        {
            if (_faults.GetValueOrDefault(type) != e.Message)
                log.LogWarning("{Problem}: {Reason}", without, e.Message);
            _faults[type] = e.Message;
            return [];
        }
    }
}
