using Tomlyn;
using Tomlyn.Model;
using Tomlyn.Serialization;

namespace Fabric.Node.Install;

/// <summary>Accesses the host's files through a mount of its root directory. Paths and symbolic links are resolved as on the host.</summary>
public sealed class HostTree(string root)
{
    private const int MaxSymlinks = 40;

    /// <summary>Resolves a host path to a path in this process; null if it does not exist.</summary>
    public string? Find(string path)
    {
        var rest = new Stack<string>(Parts(path).Reverse());
        var (found, links) = ("", 0);
        while (rest.TryPop(out var part))
        {
            if (part == "..")
            {
                found = found.Length == 0 ? "" : found[..found.LastIndexOf('/')];
                continue;
            }
            var next = $"{root}{found}/{part}";
            if (new FileInfo(next).LinkTarget is not { } target)
            {
                found += $"/{part}";
                continue;
            }
            if (++links > MaxSymlinks)
                return null;
            if (target.StartsWith('/'))
                found = "";
            foreach (var step in Parts(target).Reverse())
                rest.Push(step);
        }
        return Path.Exists(root + found) ? root + found : null;
    }

    /// <summary>The paths on the host of the files in a directory whose names match, sorted; none if there is no such directory.</summary>
    public IEnumerable<string> List(string directory, string pattern) => Find(directory) is { } there && Directory.Exists(there)
        ? Directory.GetFiles(there, pattern).Select(f => $"{directory}/{Path.GetFileName(f)}").Order(StringComparer.Ordinal)
        : [];

    /// <summary>Null if there is no such file.</summary>
    /// <exception cref="IOException">The file can't be read, or is not valid TOML.</exception>
    public TomlTable? ReadToml(string path)
    {
        try
        {
            return Find(path) is { } there ? TomlSerializer.Deserialize(File.ReadAllText(there), TomlTables.Default.TomlTable) ?? [] : null;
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

    private static string[] Parts(string path) => [.. path.Split('/').Where(part => part is not "" and not ".")];
}

[TomlSerializable(typeof(TomlTable))]
internal sealed partial class TomlTables : TomlSerializerContext;
