using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.Policy;

/// <summary><c>fabric policies [POD|POLICY]</c></summary>
internal static class PoliciesCommand
{
    public static Command Create(CommonOptions common)
    {
        var name = new NameArgument("POD|POLICY", "Show only these pods' policies, or this policy", NameKinds.Pods, "a policy ([KIND/]NAMESPACE/NAME)");
        return new StateCommand<PoliciesResult>(common, PolicyPaths.Policies, () => PolicyResultJson.Default.PoliciesResult,
            (past, _, _) => Task.FromResult(past.Policies()),
            (result, parsed, output) => PolicyView.Write(result, parsed.GetValue(name), parsed.GetValue(common.Verbose), output))
        {
            Filter = new StateFilter<PoliciesResult>(name, PolicySelection.Filter, TeamPolicies.Filter, result => result is { Pods: [], Faults: [] })
            {
                EmptyOnAllNodes = "no matching policy selects a pod",
                HasNotes = result => !result.Audited.IsEmpty,
            },
        }.Create("policies", "Lists the policies that select this node's pods, with their rules, packet counters and drops. -n and -A show all nodes.");
    }
}
