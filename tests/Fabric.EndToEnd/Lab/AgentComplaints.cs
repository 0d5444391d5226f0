using System.Text.RegularExpressions;

namespace Fabric.EndToEnd;

/// <summary>The warnings and errors that agents log from now on, each with its log category.</summary>
public sealed partial class AgentComplaints(IReadOnlyList<EndToEndNode> nodes)
{
    private readonly Dictionary<EndToEndNode, int> _from = nodes.ToDictionary(n => n, n => n.Log.Length);

    public string[] Of(EndToEndNode node) =>
        [.. Complaint().Matches(node.Log[_from[node]..]).Select(m => m.Groups["text"].Value)];

    /// <summary>No component of an agent has logged the same message more often. Numbers in it are ignored.</summary>
    public void MustBeAtMost(int times)
    {
        foreach (var node in nodes)
        {
            var most = Of(node).GroupBy(l => Number().Replace(l, "#")).OrderByDescending(g => g.Count()).FirstOrDefault();
            Assert.True((most?.Count() ?? 0) <= times, $"{node.Lab.Name} said {most?.Count()} times: {most?.First()}");
        }
    }

    [GeneratedRegex(@"^\S+ (?:warn|fail): (?<text>.*)$", RegexOptions.Multiline)]
    private static partial Regex Complaint();

    [GeneratedRegex(@"\d+")]
    private static partial Regex Number();
}
