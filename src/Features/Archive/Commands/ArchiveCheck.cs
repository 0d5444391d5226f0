using Fabric.CommandLine.Checks;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Reports one of a node's conditions about the history server in <c>fabric check</c>.</summary>
internal sealed class ArchiveCheck(string conditionType, string name) : IConditionCheck
{
    public string ConditionType => conditionType;

    public CheckResult Evaluate(string node, bool isTrue, string message) =>
        isTrue ? CheckResult.Pass(name, message) : CheckResult.Warn(name, message, "kubectl logs -n fabric-system deployment/fabric-history");
}
