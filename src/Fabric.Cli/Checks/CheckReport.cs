using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The result of <c>fabric check</c>.</summary>
/// <param name="Changes">For <c>fabric check upgrade</c>: the changes that the new image would make, by node.</param>
internal sealed record CheckReport(
    bool IsInstalled, string Image, ImmutableArray<string> Nodes, ImmutableArray<CheckResult> Results, IReadOnlyDictionary<string, DryRunReport>? Changes)
{
    public bool Passed => Results.All(result => result.Status != CheckStatus.Failed);
}
