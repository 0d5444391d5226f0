using System.Text.RegularExpressions;
using Fabric.Messages;

namespace Fabric.Agent.Kubernetes;

/// <summary>Rewrites commands in texts that kubectl shows: users have <c>kubectl fabric</c>, and <c>fabric</c> only in the agent's container.</summary>
internal static partial class KubectlCommands
{
    /// <summary>The text with each command rewritten to run through kubectl.</summary>
    /// <param name="node">The node whose agent has the details.</param>
    public static string Rewrite(string text, NodeName node) => Command().Replace(text, $"kubectl fabric --node {node} $1");

    [GeneratedRegex(@"(?<![\w/-]|kubectl )fabric (cidr|events|members|network|node|status)\b", RegexOptions.CultureInvariant)]
    private static partial Regex Command();
}
