using Fabric.CommandLine.Checks;
using Fabric.Messages;

namespace Fabric.Cli;

internal sealed class BgpCheck : IConditionCheck
{
    public string ConditionType => "BGPEstablished";

    public CheckResult Evaluate(string node, bool isTrue, string message) =>
        isTrue ? CheckResult.Pass("bgp", message) : CheckResult.Fail("bgp", message, $"kubectl fabric --node {node} bgp");
}
