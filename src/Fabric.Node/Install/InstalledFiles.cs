using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Agent.Base;

namespace Fabric.Node.Install;

/// <summary>Records the files that the agent has written outside its own directories, so that uninstalling removes exactly those.</summary>
/// <remarks>
/// A file is recorded before it is written, so a crash can leave a record without a file, but never an unrecorded file. The record has the SHA-256 of each
/// content that the file may have.
/// </remarks>
public sealed class InstalledFiles(string stateDir)
{
    private const string FileName = "installed.json";

    private string RecordPath => Path.Combine(stateDir, FileName);

    /// <exception cref="IOException">The record can't be read.</exception>
    public ImmutableSortedDictionary<string, ImmutableArray<string>> Read()
    {
        if (!File.Exists(RecordPath))
            return ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty;
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllBytes(RecordPath), InstalledJson.Default.ImmutableSortedDictionaryStringImmutableArrayString)
                ?? ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty;
        }
        catch (JsonException e)
        {
            throw new IOException($"{RecordPath} is damaged: {e.Message}", e);
        }
    }

    /// <summary>Records a file's content before it is written.</summary>
    /// <exception cref="IOException">The record can't be written, so the file must not be written either.</exception>
    public void RecordPending(string path, ReadOnlySpan<byte> content)
    {
        var recorded = Read();
        var digest = Digest(content);
        var digests = recorded.GetValueOrDefault(path, []);
        if (!digests.Contains(digest))
            Write(recorded.SetItem(path, [.. digests, digest]));
    }

    /// <summary>Whether an agent has written this content.</summary>
    /// <exception cref="IOException">The record can't be read.</exception>
    public bool IsRecorded(string path, ReadOnlySpan<byte> content) => Read().GetValueOrDefault(path, []).Contains(Digest(content));

    /// <summary>Removes the recorded files that are unmodified. The network configuration is removed even if third-party plugins were added.</summary>
    /// <param name="report">Receives one sentence for each file.</param>
    /// <param name="paths">Maps paths in the container to paths on the host.</param>
    /// <returns>Whether all recorded files are gone.</returns>
    /// <exception cref="IOException">Something can't be read or removed.</exception>
    public bool Remove(Action<string> report, HostPaths? paths = null)
    {
        var isClean = true;
        foreach (var (path, digests) in Read())
        {
            var name = paths?.ToHostPath(path) ?? path;
            if (!Directory.Exists(Path.GetDirectoryName(path)))
            {
                report($"{name} may still be installed: its directory does not exist here; run this where the agent ran, with the same mounts");
                isClean = false;
                continue;
            }
            File.Delete(AtomicFile.TemporaryPathOf(path));
            var content = File.Exists(path) ? File.ReadAllBytes(path) : [];
            var thirdPartyPlugins = ThirdPartyPlugins(path, content);
            // Remove an edited conflist too: with its plugin gone, the runtime would report the node as ready but fail to start pods.
            var isChanged = File.Exists(path) && thirdPartyPlugins is null && !digests.Contains(Digest(content));
            // A package or another network plugin has replaced the file.
            var isThirdParty = isChanged && Path.GetFileName(path) is RuntimeDirectories.Loopback or RuntimeDirectories.Portmap;
            if (isChanged && !isThirdParty)
            {
                report($"{name} was not removed: it has been changed since Fabric wrote it");
                isClean = false;
                continue;
            }
            if (!isThirdParty && AtomicFile.Delete(path))
            {
                report($"{name} removed" + (thirdPartyPlugins is not { IsEmpty: false } ? ""
                    : $", including these third-party plugins: {string.Join(", ", thirdPartyPlugins)}; a service mesh reinstalls its own plugin"));
            }
            Write(Read().Remove(path));
        }
        if (isClean && File.Exists(RecordPath))
            File.Delete(RecordPath);
        return isClean;
    }

    /// <summary>The third-party plugins in Fabric's list; null if the file does not use Fabric's plugin.</summary>
    private static ImmutableArray<string>? ThirdPartyPlugins(string path, byte[] content)
    {
        try
        {
            return path.EndsWith(".conflist", StringComparison.Ordinal) && Conflist.Read(content) is var list && Conflist.HasFabricPlugin(list)
                ? Conflist.ThirdPartyPlugins(list)
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private void Write(ImmutableSortedDictionary<string, ImmutableArray<string>> recorded) => AtomicFile.Write(
        RecordPath, JsonSerializer.SerializeToUtf8Bytes(recorded, InstalledJson.Default.ImmutableSortedDictionaryStringImmutableArrayString),
        AtomicFile.Private);

    private static string Digest(ReadOnlySpan<byte> content) => Convert.ToHexStringLower(SHA256.HashData(content));
}

[JsonSourceGenerationOptions(WriteIndented = true)]
[JsonSerializable(typeof(ImmutableSortedDictionary<string, ImmutableArray<string>>))]
internal sealed partial class InstalledJson : JsonSerializerContext;
