using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary>Registers <c>fabric bgp</c>, the BGP check of <c>fabric check</c>, and the BGP objects that support bundles collect.</summary>
internal sealed class BgpCommands : ICommandSource, IConditionCheck, IClusterObjects
{
    public string ConditionType => BgpFeature.Condition;

    public IEnumerable<string> Resources => ["bgppeers.fabric.cni.dev", "bgpadvertisements.fabric.cni.dev"];

    public IEnumerable<string> DaemonSets => ["fabric-frr"];

    public void AddTo(CommandTree tree) =>
        tree.Add(CommandGroup.State, BgpCommand.Make(tree.Common), "fabric bgp", "fabric bgp 192.0.2.10 --at 02:55", "fabric bgp --all-nodes");

    public CheckResult Evaluate(string node, bool isTrue, string message) =>
        isTrue ? CheckResult.Pass("bgp", message) : CheckResult.Fail("bgp", message, $"kubectl fabric --node {node} bgp");
}
