using Fabric.Messages;

namespace Fabric.WhatIf.Agent;

/// <summary>Shares the requests that an agent can hold in memory among the nodes.</summary>
internal static class RequestBudget
{
    /// <summary>Beyond 2,000 nodes, the minimum for each exceeds the total.</summary>
    public const int MaxRequests = 200_000, MinRequestsPerNode = 100;

    public static int ShareOf(int nodes) => Math.Max(MinRequestsPerNode, MaxRequests / nodes);

    /// <summary>Gives each node an equal share. Those that need more, such as the DNS servers' nodes, then get what the others have left.</summary>
    /// <param name="read">Reads at most so many requests of a node.</param>
    public static async Task<Dictionary<NodeName, NodeRequests>> ReadAsync(NodeName[] nodes, Func<NodeName, int, Task<NodeRequests>> read)
    {
        var share = ShareOf(nodes.Length);
        var answers = nodes.Zip(await Task.WhenAll(nodes.Select(node => read(node, share)))).ToDictionary();
        var busy = answers.Where(answer => answer.Value.Omitted > 0).Select(answer => answer.Key).ToArray();
        var extra = busy.Length == 0 ? 0 : (MaxRequests - answers.Values.Sum(answer => answer.Requests.Length)) / busy.Length;
        if (extra <= 0)
            return answers;
        foreach (var (node, again) in busy.Zip(await Task.WhenAll(busy.Select(node => read(node, share + extra)))))
            answers[node] = again.Fault is null ? again : answers[node];
        return answers;
    }
}
