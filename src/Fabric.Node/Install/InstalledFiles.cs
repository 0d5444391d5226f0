using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Agent.Base;

namespace Fabric.Node.Install;

/// <summary>Notes what the agent has written outside its own directories, so that exactly that can be removed again.</summary>
/// <remarks>
/// A file is noted before it is written, so a crash in between leaves a note without a file, never a file without a note. The note has the SHA-256 of
/// each content that the file may have.
/// </remarks>
public sealed class InstalledFiles(string stateDir)
{
    private const string FileName = "installed.json";

    private string NotePath => Path.Combine(stateDir, FileName);

    /// <exception cref="IOException">The note can't be read.</exception>
    public ImmutableSortedDictionary<string, ImmutableArray<string>> Read()
    {
        if (!File.Exists(NotePath))
            return ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty;
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllBytes(NotePath), InstalledJson.Default.ImmutableSortedDictionaryStringImmutableArrayString)
                ?? ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty;
        }
        catch (JsonException e)
        {
            throw new IOException($"{NotePath} is damaged: {e.Message}", e);
        }
    }

    /// <summary>Notes that a file is about to have this content.</summary>
    /// <exception cref="IOException">The note can't be written. The file must not be written then.</exception>
    public void WillBe(string path, ReadOnlySpan<byte> content)
    {
        var noted = Read();
        var digest = Digest(content);
        var before = noted.GetValueOrDefault(path, []);
        if (!before.Contains(digest))
            Write(noted.SetItem(path, [.. before, digest]));
    }

    /// <summary>Whether an agent has written this content.</summary>
    /// <exception cref="IOException">The note can't be read.</exception>
    public bool IsNoted(string path, ReadOnlySpan<byte> content) => Read().GetValueOrDefault(path, []).Contains(Digest(content));

    /// <summary>Removes the noted files that still have a noted content, and the network configuration also if others have added plugins to it.</summary>
    /// <param name="report">Receives one sentence for each file.</param>
    /// <param name="paths">Where the files are on the host, if that is not where this process has them.</param>
    /// <returns>Whether no noted file is left.</returns>
    /// <exception cref="IOException">Something can't be read or removed.</exception>
    public bool Remove(Action<string> report, HostPaths? paths = null)
    {
        var isAllGone = true;
        foreach (var (path, digests) in Read())
        {
            var name = paths?.Of(path) ?? path;
            if (!Directory.Exists(Path.GetDirectoryName(path)))
            {
                report($"{name} may be left: its directory is not there; run this where the agent ran, with the same mounts");
                isAllGone = false;
                continue;
            }
            File.Delete(AtomicFile.BesideOf(path));
            var content = File.Exists(path) ? File.ReadAllBytes(path) : [];
            var others = AddedBesides(path, content);
            // With a list that calls a plugin which is gone, the runtime would call the node ready and start no pod.
            var isChanged = File.Exists(path) && others is null && !digests.Contains(Digest(content));
            // A package or another network plugin has installed its own since.
            var isAnothers = isChanged && Path.GetFileName(path) is RuntimeDirectories.Loopback or RuntimeDirectories.Portmap;
            if (isChanged && !isAnothers)
            {
                report($"{name} is left: it has been changed since Fabric wrote it");
                isAllGone = false;
                continue;
            }
            if (!isAnothers && AtomicFile.Delete(path))
            {
                report($"{name} removed" + (others is not { IsEmpty: false } ? ""
                    : $", and with it what others had added there: {string.Join(", ", others)}; a service mesh adds its plugin to the next network itself"));
            }
            Write(Read().Remove(path));
        }
        if (isAllGone && File.Exists(NotePath))
            File.Delete(NotePath);
        return isAllGone;
    }

    /// <summary>The plugins that others have added to Fabric's list; null if the file is none that calls Fabric's plugin.</summary>
    private static ImmutableArray<string>? AddedBesides(string path, byte[] content)
    {
        try
        {
            return path.EndsWith(".conflist", StringComparison.Ordinal) && Conflist.Read(content) is var list && Conflist.IsFabrics(list)
                ? Conflist.OthersIn(list)
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private void Write(ImmutableSortedDictionary<string, ImmutableArray<string>> noted) => AtomicFile.Write(
        NotePath, JsonSerializer.SerializeToUtf8Bytes(noted, InstalledJson.Default.ImmutableSortedDictionaryStringImmutableArrayString),
        AtomicFile.Private);

    private static string Digest(ReadOnlySpan<byte> content) => Convert.ToHexStringLower(SHA256.HashData(content));
}

[JsonSourceGenerationOptions(WriteIndented = true)]
[JsonSerializable(typeof(ImmutableSortedDictionary<string, ImmutableArray<string>>))]
internal sealed partial class InstalledJson : JsonSerializerContext;
