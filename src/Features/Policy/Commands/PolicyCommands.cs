using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary><c>fabric policies</c> and <c>fabric policy</c>, and policies in <c>fabric trace</c> and in support bundles.</summary>
internal sealed class PolicyCommands : ICommandSource, IKubectlCommand, ITraceView, IClusterObjects
{
    public IEnumerable<string> Resources => ["networkpolicies", "clusternetworkpolicies", "multi-networkpolicies"];

    public void AddTo(CommandTree tree)
    {
        tree.Add(CommandGroup.State, PoliciesCommand.Make(tree.Common), "fabric policies", "fabric policies default/db-0", "fabric policies NetworkPolicy/default/db --verbose",
            "fabric policies --at 02:55");
        tree.Add(CommandGroup.Connections, PolicyCommand.Make(tree.Common, tree.SetExamples));
    }

    public async Task<(string[] Arguments, byte[] Input)?> TakeFilesAsync(string[] arguments, Func<Task<string>> defaultNamespace) =>
        arguments is ["policy", "test", ..] ? await PolicyCommand.TakeFilesAsync(arguments, defaultNamespace) : null;

    public void WriteDetails(TraceAnswer trace, TextWriter output)
    {
        if (trace.Policy is not { } policy)
            return;
        output.Write($"  {Names.Of(policy.Direction)} of pod {policy.Pod}\n");
        foreach (var near in policy.Closest)
            output.Write($"  closest: {near}\n");
        if (policy.Remedy is { } remedy)
            output.Write($"  → {remedy}\n");
    }
}
