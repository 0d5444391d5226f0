using Tomlyn;
using Tomlyn.Model;
using Tomlyn.Serialization;

namespace Fabric.Node.Install;

/// <summary>Accesses the host's files through a mount of its root directory. Paths and symbolic links are resolved as on the host.</summary>
public sealed class HostFileSystem(string root)
{
    private const int MaxSymlinks = 40;

    /// <summary>Resolves a host path to a path in this process; null if it does not exist.</summary>
    public string? Resolve(string path)
    {
        var remaining = new Stack<string>(SplitPath(path).Reverse());
        var (resolved, linkCount) = ("", 0);
        while (remaining.TryPop(out var part))
        {
            if (part == "..")
            {
                resolved = resolved.Length == 0 ? "" : resolved[..resolved.LastIndexOf('/')];
                continue;
            }
            var next = $"{root}{resolved}/{part}";
            if (new FileInfo(next).LinkTarget is not { } target)
            {
                resolved += $"/{part}";
                continue;
            }
            if (++linkCount > MaxSymlinks)
                return null;
            if (target.StartsWith('/'))
                resolved = "";
            foreach (var step in SplitPath(target).Reverse())
                remaining.Push(step);
        }
        return Path.Exists(root + resolved) ? root + resolved : null;
    }

    /// <summary>Whether a directory exists, and is known to be read-only on the host.</summary>
    /// <param name="mounts">This process's <c>/proc/self/mountinfo</c>.</param>
    public bool IsReadOnly(string directory, string mounts)
    {
        if (Resolve(directory) is not { } resolved || Mount.Of(resolved, mounts) is not { } mount)
            return false;
        // A pod mounts the host's root read-only, whatever it is on the host. The mounts below it keep the host's flags.
        var hasHostFlags = mount.MountPoint.Length > root.Length;
        return mount.IsFileSystemReadOnly || (hasHostFlags && mount.IsReadOnly);
    }

    /// <summary>The paths on the host of the files in a directory whose names match, sorted; none if there is no such directory.</summary>
    public IEnumerable<string> ListFiles(string directory, string pattern) => Resolve(directory) is { } resolved && Directory.Exists(resolved)
        ? Directory.GetFiles(resolved, pattern).Select(f => $"{directory}/{Path.GetFileName(f)}").Order(StringComparer.Ordinal)
        : [];

    /// <summary>Null if there is no such file.</summary>
    /// <exception cref="IOException">The file can't be read, or is not valid TOML.</exception>
    public TomlTable? ReadToml(string path)
    {
        try
        {
            return Resolve(path) is { } resolved ? TomlSerializer.Deserialize(File.ReadAllText(resolved), TomlTables.Default.TomlTable) ?? [] : null;
        }
        catch (TomlException e)
        {
            throw new IOException($"{path} is not valid TOML: {e.Message}", e);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private static string[] SplitPath(string path) => [.. path.Split('/').Where(part => part is not "" and not ".")];
}

[TomlSerializable(typeof(TomlTable))]
internal sealed partial class TomlTables : TomlSerializerContext;
