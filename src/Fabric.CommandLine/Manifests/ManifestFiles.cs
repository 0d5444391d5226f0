namespace Fabric.CommandLine.Manifests;

/// <summary>A YAML or JSON file below a folder.</summary>
/// <param name="IsHidden">Whether its name, or that of a subfolder above it, begins with a dot.</param>
internal readonly record struct FoundFile(string Path, bool IsHidden);

/// <summary>Finds the files in the folders of one input. It follows links, and refuses folders that it can't read completely.</summary>
internal sealed class ManifestFiles
{
    /// <summary>Kubernetes' own repository has 30,000 entries, at most 16 levels deep.</summary>
    public const int MaxEntries = 200_000, MaxDepth = 40;

    private static readonly string[] s_extensions = [".yaml", ".yml", ".json"];

    private static readonly EnumerationOptions s_everything = new() { AttributesToSkip = FileAttributes.None, IgnoreInaccessible = false };

    private readonly HashSet<string> _visited = [];
    private int _entries;

    /// <summary>The full path of each folder that was read.</summary>
    public HashSet<string> Folders { get; } = [];

    /// <summary>The files that another program must render, each as an error with the command that does so.</summary>
    public List<string> Unrendered { get; } = [];

    /// <returns>The files in the order of their names.</returns>
    /// <exception cref="IOException">A folder or a link can't be read, or a limit is exceeded.</exception>
    public List<FoundFile> In(string folder)
    {
        var files = new List<FoundFile>();
        _visited.Clear();
        Walk(folder, Resolve(new DirectoryInfo(folder)), depth: 0, isHidden: false, files);
        return [.. files.OrderBy(file => file.Path, StringComparer.Ordinal)];
    }

    private static T Resolve<T>(T entry)
        where T : FileSystemInfo => entry.Attributes.HasFlag(FileAttributes.ReparsePoint) ? (T)entry.ResolveLinkTarget(returnFinalTarget: true)! : entry;

    /// <param name="path">As the user would write it.</param>
    /// <param name="folder">Where its links lead, so that a cycle of links ends.</param>
    private void Walk(string path, DirectoryInfo folder, int depth, bool isHidden, List<FoundFile> files)
    {
        if (depth > MaxDepth)
            throw new IOException($"{path} is more than {MaxDepth} folders deep: check for links that form a cycle");
        Folders.Add(Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)));
        if (!_visited.Add(Path.TrimEndingDirectorySeparator(folder.FullName)))
            return;
        var entries = folder.EnumerateFileSystemInfos("*", s_everything).Take(MaxEntries + 1).OrderBy(entry => entry.Name, StringComparer.Ordinal).ToList();
        _entries += entries.Count;
        if (_entries > MaxEntries)
            throw new IOException($"the input has more than {MaxEntries:n0} files and folders: name only the folders with manifests");
        if (entries.Select(entry => Renderers.RefusalOfFile(Path.Join(path, entry.Name))).FirstOrDefault(found => found is not null) is { } refusal)
        {
            Unrendered.Add(refusal);
            return;
        }
        foreach (var entry in entries.Where(entry => entry.Name != ".git"))
        {
            var found = new FoundFile(Path.Join(path, entry.Name), isHidden || entry.Name.StartsWith('.'));
            if (entry is DirectoryInfo subfolder)
                Walk(found.Path, Resolve(subfolder), depth + 1, found.IsHidden, files);
            else if (s_extensions.Contains(entry.Extension, StringComparer.OrdinalIgnoreCase) && HasContent(found, Resolve((FileInfo)entry)))
                files.Add(found);
        }
    }

    /// <summary>A pipe or a device has no length, and reading it might never end.</summary>
    private static bool HasContent(FoundFile found, FileInfo target)
    {
        if (!target.Exists && !found.IsHidden)
            throw new IOException($"{found.Path} is a link to a file that does not exist: correct or remove it");
        return target is { Exists: true, Length: > 0 };
    }
}
