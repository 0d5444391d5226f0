using System.IO.Enumeration;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Fabric.TestRunner;

/// <summary>Finds the files that a shard's result depends on. When in doubt, a file counts.</summary>
/// <remarks>
/// Everything counts except three kinds of file: those of test projects that the shard does not use, test classes of other shards that its own code does
/// not name, and documents that its code does not name.
/// </remarks>
internal static partial class ShardInputs
{
    /// <param name="environment">What else the result depends on, such as the versions of the tools.</param>
    public static string Hash(Checkout checkout, Part shard, string environment)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(string.Join('\n', [environment, .. shard.Jobs.Select(job => Describe(checkout, job))])));
        foreach (var file in Of(checkout, shard))
        {
            hash.AppendData(Encoding.UTF8.GetBytes($"\n{file} {checkout.ContentOf(file).Length}\n"));
            hash.AppendData(checkout.ContentOf(file));
        }
        return Convert.ToHexStringLower(hash.GetHashAndReset())[..16];
    }

    public static IReadOnlyList<string> Of(Checkout checkout, Part shard)
    {
        if (shard.Needs.HasFlag(Needs.Solution))
            return checkout.Files;
        var code = CodeOf(checkout, shard);
        var text = string.Concat(code.Where(IsSource).Select(checkout.TextOf));
        var readsAllDocuments = text.Contains("*.md", StringComparison.Ordinal);
        return
        [
            .. checkout.Files.Where(file => IsInTestProject(file) ? code.Contains(file)
                : !IsDocument(file) || readsAllDocuments || text.Contains($"{Path.GetFileName(file)}\"", StringComparison.Ordinal)),
        ];
    }

    /// <summary>The runner is no input, so that a change to one shard's definition leaves the other results valid. This is what the runner decides.</summary>
    private static string Describe(Checkout checkout, Job job) => $"{job.Project} {job.Kernel} {job.KubernetesOption} {job.Release} " + job switch
    {
        TestJob tests => $"{tests.Condition} {tests.Tier} "
            + string.Join(' ', checkout.ClassesOf(job.Project).Where(tests.Classes.Contains).Select(found => found.FullName)),
        ProgramJob program => string.Join(' ', program.Arguments),
        _ => throw new System.Diagnostics.UnreachableException($"{job}"),
    };

    private static HashSet<string> CodeOf(Checkout checkout, Part shard)
    {
        var files = new HashSet<string>();
        foreach (var job in shard.Jobs)
        {
            AddProject(checkout, job.Project, files);
            if (job.KubernetesOption is not null)
                AddProject(checkout, Job.KubernetesProject, files);
        }
        var selected = shard.Jobs.OfType<TestJob>().SelectMany(job => checkout.ClassesOf(job.Project).Where(job.Classes.Contains))
            .SelectMany(found => found.Files);
        var others = checkout.TestProjects.SelectMany(checkout.ClassesOf).SelectMany(found => found.Files).Except(selected).Where(files.Contains)
            .ToDictionary(file => file, file => Names(TypeDeclaration(), checkout.TextOf(file)));
        files.ExceptWith(others.Keys);

        var named = new HashSet<string>();
        for (var added = files.Where(IsSource).ToList(); added.Count > 0;)
        {
            named.UnionWith(added.SelectMany(file => Names(Identifier(), Comment().Replace(checkout.TextOf(file), ""))));
            added = [.. others.Where(other => !files.Contains(other.Key) && named.Overlaps(other.Value)).Select(other => other.Key)];
            files.UnionWith(added);
        }
        return files;
    }

    /// <summary>Adds a project's files, those that it links from other folders, and the same of the test projects that it references.</summary>
    private static void AddProject(Checkout checkout, string project, HashSet<string> files)
    {
        var definition = checkout.FilesIn(project).Single(Checkout.IsProject);
        if (!IsInTestProject(definition) || files.Contains(definition))
            return;
        files.UnionWith(checkout.FilesIn(project));
        var patterns = XDocument.Parse(checkout.TextOf(definition)).Descendants().Attributes("Include").SelectMany(include => include.Value.Split(';'))
            .Where(path => path.StartsWith("../", StringComparison.Ordinal)).Select(path => Path.GetFullPath(path.Replace("**/", "*"), $"/{project}")[1..]);
        foreach (var file in patterns.SelectMany(pattern => checkout.Files.Where(file => FileSystemName.MatchesSimpleExpression(pattern, file))))
        {
            if (Checkout.IsProject(file))
                AddProject(checkout, Checkout.FolderOf(file), files);
            else
                files.Add(file);
        }
    }

    private static bool IsInTestProject(string file) => file.Split('/') is ["tests" or "bench", _, _, ..];

    private static bool IsDocument(string file) =>
        file.Split('/') is ["docs" or ".github", ..] || (!file.Contains('/', StringComparison.Ordinal) && file.EndsWith(".md", StringComparison.Ordinal));

    private static bool IsSource(string file) => file.EndsWith(".cs", StringComparison.Ordinal) || Checkout.IsProject(file);

    private static HashSet<string> Names(Regex pattern, string text) => [.. pattern.Matches(text).Select(match => match.Groups["name"].Value)];

    [GeneratedRegex(@"^(public |internal )[a-z ]*(class|record|struct|interface|enum) (?<name>[A-Z]\w*)", RegexOptions.Multiline)]
    private static partial Regex TypeDeclaration();

    [GeneratedRegex(@"\b(?<name>[A-Z]\w*)")]
    private static partial Regex Identifier();

    [GeneratedRegex(@"^\s*//.*", RegexOptions.Multiline)]
    private static partial Regex Comment();
}
