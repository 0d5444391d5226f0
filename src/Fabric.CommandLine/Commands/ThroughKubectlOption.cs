using System.CommandLine;

namespace Fabric.CommandLine.Commands;

/// <summary>
/// Marks a command that <c>kubectl fabric</c> runs on the user's machine, not in an agent's container. The plugin sets this option, and the command then
/// reaches the agents through kubectl.
/// </summary>
public sealed class ThroughKubectlOption : Option<bool>
{
    public ThroughKubectlOption()
        : base("--through-kubectl") => Hidden = true;
}
