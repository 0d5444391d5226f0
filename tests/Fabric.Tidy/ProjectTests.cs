using System.Xml.Linq;

namespace Fabric.Tidy;

/// <summary>Who may use whom. The table is the wall that keeps the pure parts pure.</summary>
public sealed class ProjectTests
{
    private const string AllFeatures = "*";

    private static readonly SortedDictionary<string, string[]> References = new(StringComparer.Ordinal)
    {
        ["Fabric.Messages"] = [],
        ["Fabric.Actors"] = ["Fabric.Messages"],
        ["Fabric.Kubernetes"] = ["Fabric.Messages", "Fabric.Actors"],
        ["Fabric.Cluster"] = ["Fabric.Messages", "Fabric.Actors", "Fabric.Kubernetes"],
        ["Fabric.Remoting"] = ["Fabric.Messages", "Fabric.Actors", "Fabric.Kubernetes", "Fabric.Cluster"],
        ["Fabric.Ovs"] = [],
        ["Fabric.Linux"] = [],
        ["Fabric.Entities"] = ["Fabric.Messages", "Fabric.Actors"],
        ["Fabric.History"] = ["Fabric.Messages", "Fabric.Actors", "Fabric.Cluster", "Fabric.Entities", "Fabric.Ovs", "Fabric.Linux"],
        ["Fabric.Datapath"] = ["Fabric.Messages", "Fabric.Actors", "Fabric.Entities", "Fabric.History", "Fabric.Ovs", "Fabric.Linux"],
        ["Fabric.Agent"] = ["Fabric.Datapath", "Fabric.Remoting"],
        ["Fabric.CommandLine"] = ["Fabric.History"],
        ["Fabric.Node"] = ["Fabric.Agent", AllFeatures],
        ["Fabric.Cni"] = ["Fabric.Messages"],
        ["Fabric.Cli"] = ["Fabric.CommandLine", AllFeatures],
        ["Fabric.HistoryServer"] = ["Fabric.Archive"],
        ["Fabric.Ui"] = ["Fabric.Cli"],
    };

    private readonly Findings _findings = new();

    [Fact]
    public void A_project_references_only_the_projects_that_it_may_use()
    {
        foreach (var file in Tree.Ending(".csproj").Under("src/Fabric."))
        {
            var name = Path.GetFileNameWithoutExtension(file.Path);
            if (!References.TryGetValue(name, out var allowed))
            {
                _findings.Add(file, 1, "a project that the table in ProjectTests does not know: say there what it may reference");
                continue;
            }
            foreach (var (reference, line) in Items(file, "ProjectReference"))
            {
                var target = Path.GetFileNameWithoutExtension(reference);
                if (!allowed.Contains(target))
                    _findings.Add(file, line, $"{name} may not reference {target}: move the shared type, or pass it in from above");
            }
        }
        _findings.AssertNone();
    }

    /// <summary>Its other project is part of the command line, which must not carry the agent's code.</summary>
    [Fact]
    public void Only_the_agent_project_of_a_feature_references_code_of_the_agent()
    {
        foreach (var file in Tree.Ending(".csproj").Under("src/Features/").Where(file => !file.Path.EndsWith(".Agent.csproj", StringComparison.Ordinal)))
        {
            foreach (var (reference, line) in Items(file, "ProjectReference").Where(item => item.Include.Contains("Agent", StringComparison.Ordinal)))
                _findings.Add(file, line, $"{reference}: reference it from the project in Agent/");
        }

        _findings.AssertNone();
    }

    [Fact]
    public void A_project_uses_no_other_projects_namespace()
    {
        foreach (var file in Tree.CSharp)
        {
            var project = file.Path.Split('/') switch
            {
                ["src", "Features", var feature, "Agent", ..] => $"Fabric.{feature}.Agent",
                ["src", "Features", var feature, ..] => $"Fabric.{feature}",
                ["tests", "Features" or "Shared", ..] => "Fabric",
                [_, var folder, _, ..] => folder,
                _ => "",
            };
            foreach (var (index, line) in file.Lines.Index())
            {
                if (line.StartsWith("namespace ", StringComparison.Ordinal)
                    && !line.Replace(';', '.').StartsWith($"namespace {project}.", StringComparison.Ordinal))
                    _findings.Add(file, index + 1, $"{line}: a reader looks for its types in another project; begin it with {project}");
            }
        }
        _findings.AssertNone();
    }

    [Fact]
    public void A_project_that_uses_Akka_runs_its_analyzers()
    {
        foreach (var file in Tree.Ending(".csproj").Where(file => !file.Text.Contains("<UsesAkka>true<", StringComparison.Ordinal)))
        {
            if (Tree.CSharp.Under(Path.GetDirectoryName(file.Path) + "/").Any(code => code.Lines.Any(line => line.StartsWith("using Akka", StringComparison.Ordinal))))
                _findings.Add(file, 1, "its code uses Akka: set the property UsesAkka to true");
        }
        _findings.AssertNone();
    }

    [Fact]
    public void Messages_use_no_package()
    {
        foreach (var file in Tree.Ending(".csproj").Under("src/Fabric.Messages/"))
        {
            foreach (var (package, line) in Items(file, "PackageReference"))
                _findings.Add(file, line, $"{package}: the native CNI binary would carry it too; use it where it is needed");
        }
        _findings.AssertNone();
    }

    [Fact]
    public void Every_project_is_in_the_solution()
    {
        var solution = Tree.Files.Single(file => file.Path == "Fabric.sln").Text.Replace('\\', '/');
        foreach (var file in Tree.Ending(".csproj"))
        {
            if (!solution.Contains($"\"{file.Path}\"", StringComparison.Ordinal))
                _findings.Add(file, 1, "not in Fabric.sln, so nothing builds it: dotnet sln add " + file.Path);
        }
        _findings.AssertNone();
    }

    [Fact]
    public void Every_package_has_its_version_in_one_place()
    {
        foreach (var file in Tree.Ending(".csproj"))
        {
            var packages = XDocument.Parse(file.Text, LoadOptions.SetLineInfo).Descendants("PackageReference");
            foreach (var package in packages.Where(package => package.Attribute("Version") is not null))
                _findings.Add(file, Line(package), "a version outside Directory.Packages.props: move it there");
        }
        _findings.AssertNone();
    }

    [Fact]
    public void Every_package_with_a_version_is_used()
    {
        var used = Tree.Ending(".csproj").Concat(Tree.Ending("Directory.Build.props"))
            .SelectMany(file => Items(file, "PackageReference")).Select(item => item.Include).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var versions = Tree.Files.Single(file => file.Path == "Directory.Packages.props");
        foreach (var (package, line) in Items(versions, "PackageVersion").Where(item => !used.Contains(item.Include)))
            _findings.Add(versions, line, $"no project uses {package}: take it out");
        _findings.AssertNone();
    }

    private static IEnumerable<(string Include, int Line)> Items(SourceFile file, string kind) =>
        from item in XDocument.Parse(file.Text, LoadOptions.SetLineInfo).Descendants(kind)
        select (((string)item.Attribute("Include")!).Replace('\\', '/'), Line(item));

    private static int Line(XElement element) => ((System.Xml.IXmlLineInfo)element).LineNumber;
}
