using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Fabric.Tidy;

/// <summary>Rules about the manifests in k8s/ that need no cluster.</summary>
public sealed partial class ManifestTests
{
    private readonly Findings _findings = new();

    [Fact]
    public void Every_key_of_the_agents_configuration_is_an_option()
    {
        var options = Tree.CSharp.Where(file => KnownNames.DeclaresOptions(file.Path, file.Text))
            .SelectMany(file => OptionName().Matches(file.Text)).Select(m => m.Groups[1].Value).ToHashSet();
        foreach (var manifest in Tree.Files.Where(f => f.Path.StartsWith("k8s/", StringComparison.Ordinal)
            && f.Path.EndsWith("configmap.yaml", StringComparison.Ordinal)))
        {
            var keys = manifest.Lines.Index().Where(l => ConfigurationKey().IsMatch(l.Item)).ToList();
            Assert.NotEmpty(keys);
            foreach (var (index, line) in keys)
            {
                var key = ConfigurationKey().Match(line).Groups[1].Value;
                if (!options.Contains(key))
                    _findings.Add(manifest, index + 1, $"'{key}' is no option of fabric-node, which will not start: see docs/reference/options.md");
            }
        }
        _findings.AssertNone();
    }

    [Fact]
    public void Every_manifest_of_the_base_is_applied()
    {
        var list = File("k8s/base/kustomization.yaml");
        var manifests = Tree.Files.Select(f => f.Path).Where(p => p.StartsWith("k8s/base/", StringComparison.Ordinal) && p != list.Path).ToList();
        Assert.NotEmpty(manifests);
        foreach (var path in manifests.Where(p => !list.Text.Contains($"  - {p["k8s/base/".Length..]}\n", StringComparison.Ordinal)))
            _findings.Add(list, 1, $"{path} is not among the resources: list it");
        _findings.AssertNone();
    }

    [Fact]
    public void The_agents_mounts_are_exactly_its_volumes()
    {
        var manifest = File("k8s/base/daemonset.yaml");
        var mounts = Mount().Matches(manifest.Text).Select(m => m.Groups[1].Value).Distinct().Order(StringComparer.Ordinal);
        var volumes = Volume().Matches(manifest.Text[manifest.Text.IndexOf("      volumes:", StringComparison.Ordinal)..])
            .Select(m => m.Groups[1].Value).Order(StringComparer.Ordinal).ToList();
        Assert.NotEmpty(volumes);
        Assert.Equal(volumes, mounts);
    }

    [Fact]
    public void The_agents_rights_are_exactly_those_that_are_documented()
    {
        var table = File("docs/reference/rbac.md").Text;
        var documented = DocumentedRight().Matches(table).SelectMany(m => Rights(NotInKind().Replace(m.Groups[1].Value, ""), m.Groups[2].Value));
        var given = GivenRight().Matches(File("k8s/base/rbac.yaml").Text).SelectMany(m => Rights(m.Groups[1].Value, m.Groups[2].Value));
        Assert.Equal(given.Order(StringComparer.Ordinal), documented.Order(StringComparer.Ordinal));

        static IEnumerable<string> Rights(string kinds, string verbs) => kinds.Split(", ").Select(kind => $"{kind.Trim()}: {verbs}");
    }

    [SkippableFact]
    public void The_manifests_are_rendered_from_the_chart()
    {
        Skip.If(Run("scripts/install-helm.sh").Length == 0, "micromamba is missing, so Helm can't be installed");
        var copy = Directory.CreateTempSubdirectory("fab-t-k8s").FullName;
        try
        {
            var files = Tree.Files.Under("k8s/").Select(file => (File: file, Copy: Path.Combine(copy, file.Path["k8s/".Length..]))).ToList();
            foreach (var (file, path) in files)
            {
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                System.IO.File.Copy(file.FullPath, path);
            }
            Run("scripts/manifests.sh", copy);
            Assert.Equal(files.Count, Directory.GetFiles(copy, "*", SearchOption.AllDirectories).Length);
            foreach (var (file, _) in files.Where(pair => pair.File.Text != System.IO.File.ReadAllText(pair.Copy)))
                _findings.Add(file, 1, "is not what the chart renders: change charts/fabric, and run make manifests");
        }
        finally
        {
            Directory.Delete(copy, recursive: true);
        }
        _findings.AssertNone();
    }

    private static string Run(string script, params string[] arguments)
    {
        using var process = Process.Start(
            new ProcessStartInfo(Path.Combine(Tree.Root, script), arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var errors = process.StandardError.ReadToEndAsync();
        var text = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, $"{script} failed: {errors.Result}");
        return text;
    }

    private static SourceFile File(string path) => Tree.Files.Single(f => f.Path == path);

    [GeneratedRegex("""new\("([a-z0-9-]+)",""")]
    private static partial Regex OptionName();

    [GeneratedRegex("^    ([a-z0-9-]+):")]
    private static partial Regex ConfigurationKey();

    [GeneratedRegex(@"^\| ([a-z][^|]*) \| ((?:get|list|create|patch|update)[a-z, ]*) \|", RegexOptions.Multiline)]
    private static partial Regex DocumentedRight();

    /// <summary>A group or namespace, and which objects alone.</summary>
    [GeneratedRegex(@" \([^)]*\)")]
    private static partial Regex NotInKind();

    [GeneratedRegex(@"resources: \[([^\]]+)\]\n(?:    resourceNames: .*\n)?    verbs: \[([^\]]+)\]")]
    private static partial Regex GivenRight();

    [GeneratedRegex(@"\{name: ([a-z-]+), mountPath:")]
    private static partial Regex Mount();

    [GeneratedRegex(@"^        - name: ([a-z-]+)$", RegexOptions.Multiline)]
    private static partial Regex Volume();
}
