using System.Text.RegularExpressions;
using Fabric.Messages;

namespace Fabric.Agent.Kubernetes;

/// <summary>Commands in texts that kubectl shows: its reader has <c>kubectl fabric</c>, and <c>fabric</c> only in the agent's container.</summary>
internal static partial class KubectlCommands
{
    /// <summary>The text with each command as it runs from where kubectl does.</summary>
    /// <param name="node">Whose agent knows more.</param>
    public static string In(string text, NodeName node) => Command().Replace(text, $"kubectl fabric --node {node} $1");

    [GeneratedRegex(@"(?<![\w/-]|kubectl )fabric (cidr|events|members|network|node|status)\b", RegexOptions.CultureInvariant)]
    private static partial Regex Command();
}
