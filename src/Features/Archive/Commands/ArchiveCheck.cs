using Fabric.CommandLine.Checks;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Reports in <c>fabric check</c> whether a node's history is being archived.</summary>
internal sealed class ArchiveCheck : IConditionCheck
{
    private const string Name = "history server";

    public string ConditionType => ArchiveFeature.Condition;

    public CheckResult Evaluate(string node, bool isTrue, string message) =>
        isTrue ? CheckResult.Pass(Name, message) : CheckResult.Warn(Name, message, "kubectl logs -n fabric-system deployment/fabric-history");
}
