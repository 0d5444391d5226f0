using System.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary><c>fabric policies</c> and <c>fabric policy</c>, and policies in <c>fabric trace</c> and in support bundles.</summary>
internal sealed class PolicyCommands : ICommandSource, ITraceView, IClusterObjects
{
    public IEnumerable<string> Resources => PolicyKinds.All.Select(kind => kind.Plural);

    public void AddTo(CommandTree tree)
    {
        // Teams (namespace-scoped users) may run these commands with the listed options.
        var policies = tree.AllowTeams(PoliciesCommand.Create(tree.Common), "--at", "--node", "--all-nodes");
        tree.Add(CommandGroup.State, policies, "fabric policies", "fabric policies default/db-0", "fabric policies NetworkPolicy/default/db --verbose",
            "fabric policies --at 02:55", "fabric policies -n shop", "fabric policies deploy/web -n shop");
        // Other features add its subcommands.
        tree.Add(CommandGroup.Connections, new Command("policy", "Suggests policies from recorded traffic."));
    }

    public void WriteDetails(TraceResult trace, TextOutput output)
    {
        if (trace.Policy is not { } policy)
            return;
        output.Write($"  {EnumNames.Of(policy.Direction)} of pod {policy.Pod}\n");
        foreach (var nearMiss in policy.NearMisses)
            output.Write($"  closest: {nearMiss}\n");
        if (policy.Remedy is { } remedy)
            output.Write($"  → {remedy}\n");
    }
}
