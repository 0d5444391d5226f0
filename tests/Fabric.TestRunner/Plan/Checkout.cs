using System.Text.RegularExpressions;

namespace Fabric.TestRunner;

/// <summary>A class with tests.</summary>
/// <param name="Key">Its feature, its folder within the project and its name without the ending Tests: <c>Compatibility/Multus/MultusGuide</c>.</param>
/// <param name="Files">Several if the class is partial.</param>
/// <param name="Traits">Those of the whole class, each on a line of its own directly above it.</param>
internal sealed record TestClass(string FullName, string Key, IReadOnlyList<string> Files, ILookup<string, string> Traits)
{
    public bool IsSlow => Traits["Tier"].Any(tier => tier is "release" or "all");

    public IEnumerable<string> Features => Traits["Feature"];
}

/// <summary>The files of a checkout, and the projects and test classes that they declare. All paths are from the root.</summary>
internal sealed partial class Checkout
{
    private static readonly HashSet<string> s_ignored = [".git", ".vs", ".vscode", ".idea", "bin", "obj", "out", "TestResults"];

    private readonly Dictionary<string, byte[]> _contents;
    private readonly Dictionary<string, IReadOnlyList<TestClass>> _classes = [];

    public Checkout(IEnumerable<KeyValuePair<string, byte[]>> files)
    {
        _contents = files.ToDictionary();
        Files = [.. _contents.Keys.Order(StringComparer.Ordinal)];
        TestProjects = [.. Files.Where(file => IsProject(file) && TextOf(file).Contains("\"Microsoft.NET.Test.Sdk\"", StringComparison.Ordinal)).Select(FolderOf)];
        foreach (var project in TestProjects)
            _classes[project] = FindClasses(project);
    }

    public IReadOnlyList<string> Files { get; }

    public IReadOnlyList<string> TestProjects { get; }

    /// <summary>Reads all files now, so that an edit during a run can't be taken for what was tested.</summary>
    public static Checkout Read(string root) =>
        new(Walk(root).Select(file => KeyValuePair.Create(Path.GetRelativePath(root, file), File.ReadAllBytes(file))));

    public static bool IsProject(string file) => file.EndsWith(".csproj", StringComparison.Ordinal);

    public static string FolderOf(string file) => Path.GetDirectoryName(file)!;

    public byte[] ContentOf(string file) => _contents[file];

    public string TextOf(string file) => System.Text.Encoding.UTF8.GetString(_contents[file]);

    public IEnumerable<string> FilesIn(string folder) => Files.Where(file => file.StartsWith(folder + "/", StringComparison.Ordinal));

    public IReadOnlyList<TestClass> ClassesOf(string project) => _classes.GetValueOrDefault(project, []);

    private static IEnumerable<string> Walk(string folder) => Directory.EnumerateFiles(folder).Where(file => !IsIgnored(file) && !IsDanglingLink(file))
        .Concat(Directory.EnumerateDirectories(folder).Where(inner => !IsIgnored(inner)).SelectMany(Walk));

    private static bool IsIgnored(string path) => Path.GetFileName(path) is var name && (s_ignored.Contains(name) || EditorFile().IsMatch(name));

    private static bool IsDanglingLink(string file) => File.ResolveLinkTarget(file, returnFinalTarget: true) is { Exists: false };

    /// <summary>The project's own files, and those of the folder that it compiles in each feature.</summary>
    private IEnumerable<(string File, string Folder)> SourcesOf(string project)
    {
        var compiled = FeatureFolder().Match(TextOf(FilesIn(project).Single(IsProject))).Groups["name"].Value;
        return FilesIn(project).Select(file => (file, FolderOf(file[(project.Length + 1)..]))).Concat(
            from file in FilesIn("tests/Features")
            let parts = file.Split('/')
            where parts.Length > 4 && parts[3] == compiled
            select (file, Path.Join([parts[2], .. parts[4..^1]])));
    }

    private List<TestClass> FindClasses(string project) =>
    [
        .. from source in SourcesOf(project)
           let file = source.File
           where file.EndsWith(".cs", StringComparison.Ordinal)
           let text = TextOf(file)
           from Match found in ClassDeclaration().Matches(text)
           let name = found.Groups["name"].Value
           let key = Path.Join(source.Folder, name)
           let fullName = $"{NamespaceDeclaration().Match(text).Groups["name"].Value}.{name}Tests"
           let traits = found.Groups["trait"].Captures.Zip(found.Groups["value"].Captures, (trait, value) => (Name: trait.Value, value.Value))
           group (file, traits) by (fullName, key) into parts
           select new TestClass(parts.Key.fullName, parts.Key.key, [.. parts.Select(part => part.file)],
               parts.SelectMany(part => part.traits).ToLookup(trait => trait.Name, trait => trait.Value)),
    ];

    [GeneratedRegex("""^(\[Trait\(.(?<trait>\w+)., .(?<value>[\w-]+).\)\]\n)*public (sealed |partial )*class (?<name>\w+)Tests\b""", RegexOptions.Multiline)]
    private static partial Regex ClassDeclaration();

    [GeneratedRegex(@"""\.\./Features/\*/(?<name>\w+)/\*\*/")]
    private static partial Regex FeatureFolder();

    /// <summary>The swap, backup and autosave files of Vim and Emacs.</summary>
    [GeneratedRegex(@"^(\..+\.sw[a-p]|.+~|#.+#|\.#.+)$")]
    private static partial Regex EditorFile();

    [GeneratedRegex(@"^namespace (?<name>[\w.]+);", RegexOptions.Multiline)]
    private static partial Regex NamespaceDeclaration();
}
