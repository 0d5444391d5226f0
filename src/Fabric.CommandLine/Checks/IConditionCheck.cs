using Fabric.Messages;

namespace Fabric.CommandLine.Checks;

/// <summary>A feature's step in <c>fabric check</c>. It evaluates a condition of each NodeNetwork, and has no result for a node without it.</summary>
public interface IConditionCheck : IContribution
{
    string ConditionType { get; }

    CheckResult Evaluate(string node, bool isTrue, string message);
}
