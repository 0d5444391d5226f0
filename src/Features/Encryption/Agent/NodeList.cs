using Fabric.Messages;

namespace Fabric.Encryption.Agent;

internal static class NodeList
{
    private const int MaxNamed = 3;

    /// <summary>Lists the first few nodes for a message; null if there are none.</summary>
    public static string? Describe(IEnumerable<NodeName> nodes) => nodes.ToList() switch
    {
        [] => null,
        [var only] => $"node {only}",
        var all => $"the nodes {string.Join(", ", all.Take(MaxNamed))}{(all.Count > MaxNamed ? $" and {all.Count - MaxNamed} more" : "")}",
    };
}
