using System.Text.RegularExpressions;

namespace Fabric.Tidy;

/// <summary>The layers inside the agent and the data path: each is a folder of the project with a namespace of the same name.</summary>
public sealed partial class NamespaceTests
{
    /// <summary>Each layer may use only those before it, and what lies beside the layers may use none.</summary>
    private static readonly SortedDictionary<string, string[]> Layers = new(StringComparer.Ordinal)
    {
        ["Fabric.Datapath"] = ["Pipeline", "Drivers", "Reconcile"],
        ["Fabric.Agent"] = ["Base", "Options", "Mtu", "Cluster", "Remoting", "Endpoints", "CniSpec", "CniServer", "Dependencies", "Kubernetes", "Features"],
        ["Fabric.Node"] = ["Install", "Checks", "Agent"],
    };

    private readonly Findings _findings = new();

    [Fact]
    public void A_layer_uses_only_those_before_it()
    {
        foreach (var (project, layers) in Layers)
        {
            foreach (var file in Tree.CSharp.Under($"src/{project}/").Where(file => !file.Path.EndsWith("/Program.cs", StringComparison.Ordinal)))
                Check(file, project, layers);
        }
        _findings.AssertNone();
    }

    private void Check(SourceFile file, string project, string[] layers)
    {
        var layer = file.Path.Split('/') is [_, _, var folder, _, ..] ? folder : "";
        var place = Array.IndexOf(layers, layer);
        if (place < 0 && layer.Length > 0)
        {
            _findings.Add(file, 1, "in no layer that the list in NamespaceTests knows: put it into one, or say there which layers a new one may use");
            return;
        }
        var code = Words().Replace(file.Text, match => new string(' ', match.Length));
        foreach (Match match in Mention().Matches(code))
        {
            if (match.Groups["project"].Value is { Length: > 0 } other && other != project)
                continue;
            var used = Array.IndexOf(layers, match.Groups["layer"].Value);
            if (used > place)
                _findings.Add(file, file.LineOf(match.Index), $"{file.Path} may not use {layers[used]}: move the shared type, or pass it in from above");
        }
    }

    // Comments on lines of their own, and texts.
    [GeneratedRegex("""^\s*//[^\n]*|"([^"\\\n]|\\.)*"(?!")""", RegexOptions.Multiline)]
    private static partial Regex Words();

    // "using Fabric.Agent.Cluster;", "Fabric.Agent.Cluster.X" and "Cluster.X", which the namespace around it allows as well.
    [GeneratedRegex(@"\b(?<project>Fabric\.\w+)\.(?<layer>\w+)|(?<![\w.?)\]])(?:Agent\.|Node\.|Datapath\.)?(?<layer>[A-Z]\w+)\.[A-Z]\w+")]
    private static partial Regex Mention();
}
