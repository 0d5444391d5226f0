using System.Text.RegularExpressions;

namespace Fabric.Tidy;

/// <summary>The inner walls of agent and data path: a room is a folder of the project with a namespace of its own.</summary>
public sealed partial class RoomTests
{
    /// <summary>Each room may use only those before it, and what lies beside the rooms may use none. CONTRIBUTING.md says what belongs where.</summary>
    private static readonly SortedDictionary<string, string[]> Rooms = new(StringComparer.Ordinal)
    {
        ["Fabric.Datapath"] = ["Pipeline", "Drivers", "Reconcile", "Policies", "Services", "Egress", "Features"],
        ["Fabric.Node"] =
        [
            "Base", "Options", "Cluster", "Remoting", "Endpoints", "Addresses", "CniSpec", "CniServer", "Kubernetes", "Compatibility", "Policies", "Services",
            "Egress", "Install", "Agent",
        ],
    };

    private readonly Findings _findings = new();

    [Fact]
    public void A_room_uses_only_those_before_it()
    {
        foreach (var (project, rooms) in Rooms)
        {
            foreach (var file in Tree.CSharp.Under($"src/{project}/").Where(file => !file.Path.EndsWith("/Program.cs", StringComparison.Ordinal)))
                Check(file, project, rooms);
        }
        _findings.AssertNone();
    }

    private void Check(SourceFile file, string project, string[] rooms)
    {
        var room = file.Path.Split('/') is [_, _, var folder, _, ..] ? folder : "";
        var place = Array.IndexOf(rooms, room);
        if (place < 0 && room.Length > 0)
        {
            _findings.Add(file, 1, "in no room that the list in RoomTests knows: put it into one, or say there which rooms a new one may use");
            return;
        }
        var code = Words().Replace(file.Text, match => new string(' ', match.Length));
        foreach (Match match in Mention().Matches(code))
        {
            if (match.Groups["project"].Value is { Length: > 0 } other && other != project)
                continue;
            var used = Array.IndexOf(rooms, match.Groups["room"].Value);
            if (used > place)
                _findings.Add(file, file.LineOf(match.Index), $"{file.Path} may not use {rooms[used]}: move the shared type, or pass it in from above");
        }
    }

    // Comments on lines of their own, and texts.
    [GeneratedRegex("""^\s*//[^\n]*|"([^"\\\n]|\\.)*"(?!")""", RegexOptions.Multiline)]
    private static partial Regex Words();

    // "using Fabric.Node.Cluster;", "Fabric.Node.Cluster.X" and "Cluster.X", which the namespace around it allows as well.
    [GeneratedRegex(@"\b(?<project>Fabric\.\w+)\.(?<room>\w+)|(?<![\w.?)\]])(?:Node\.|Datapath\.)?(?<room>[A-Z]\w+)\.[A-Z]\w+")]
    private static partial Regex Mention();
}
