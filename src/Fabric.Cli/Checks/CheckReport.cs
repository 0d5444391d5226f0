using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.Messages;
using Fabric.WhatIf;

namespace Fabric.Cli;

/// <summary>The result of <c>fabric check</c>.</summary>
/// <param name="Changes">For <c>fabric check upgrade</c>: the changes that the new image would make, by node.</param>
internal sealed record CheckReport(
    bool IsInstalled, string Image, ImmutableArray<string> Nodes, ImmutableArray<CheckResult> Results, IReadOnlyDictionary<string, DryRunReport>? Changes)
{
    /// <summary>For <c>fabric check upgrade</c>: the recorded connections that its policy rules would cut. Null if none were evaluated.</summary>
    public ImmutableArray<CutConnection>? Cuts { get; init; }

    public bool Passed => ToExitCode() == ExitCode.Ok;

    /// <summary>A run that could not check all recorded connections, or whose downloads broke, has not passed.</summary>
    public int ToExitCode()
    {
        if (Results.Any(result => result.Status == CheckStatus.Failed))
            return ExitCode.Failure;
        var isIncomplete = Results.Any(result => result is { Check: ConnectionChecks.Name or PodTraces.DownloadCheck, Status: CheckStatus.Warning });
        return isIncomplete ? ExitCode.Unreachable : ExitCode.Ok;
    }
}
