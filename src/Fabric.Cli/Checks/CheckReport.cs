using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>What <c>fabric check</c> answers.</summary>
/// <param name="Changes">Of <c>fabric check upgrade</c>: what the image would change, by node.</param>
internal sealed record CheckReport(
    bool IsInstalled, string Image, ImmutableArray<string> Nodes, ImmutableArray<CheckResult> Results, IReadOnlyDictionary<string, DryRunReport>? Changes)
{
    public bool Passed => Results.All(result => result.Status != CheckStatus.Failed);
}
