using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Output;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;

namespace Fabric.Cli.Tests;

/// <summary>How <c>fabric check upgrade</c> reports the evaluated connections.</summary>
public sealed class ConnectionChecksTests
{
    private const string Manifest = """{"kind":"TrafficPolicy"}""";

    private static readonly UpgradeGap s_gap = new(new NodeName("node-a"), "its agent keeps no flow records");

    private static readonly CutConnection s_cut = new("shop/web", "a\u001b[2J\nb.example", "tcp/443", null, null, 12, DateTimeOffset.UnixEpoch,
        [new CutCause(PolicyDirection.Egress, StricterRule.AuditMode, "no rule allows it", JsonElement.Parse(Manifest), null)]);

    [Theory]
    [InlineData(false, false, ExitCode.Ok)]
    [InlineData(false, true, ExitCode.Unreachable)]
    [InlineData(true, true, ExitCode.Failure)]
    public void Only_complete_records_without_a_cut_pass(bool hasCut, bool hasGap, int exitCode)
    {
        var report = ReportOf(new UpgradeResult(HasPolicies: true, 5, hasCut ? [s_cut] : [], hasGap ? [s_gap] : []));

        Assert.Equal((exitCode, exitCode == ExitCode.Ok), (report.ToExitCode(), report.Passed));
    }

    [Fact]
    public void The_text_has_each_cut_with_its_policy_and_each_gap_and_no_control_character()
    {
        using var text = new StringWriter();

        CheckView.Write(ReportOf(new UpgradeResult(HasPolicies: true, 5, [s_cut], [s_gap])), usesHelm: true, isVerbose: false, new TextOutput(text));

        Assert.Matches($"\n  shop/web → a[^\n\u001b]+b.example tcp/443: 12 connections, last at .*\n    egress: no rule allows it\n    keep it: {Manifest}\n",
            $"{text}");
        Assert.Contains("node-a: not checked: its agent keeps no flow records", $"{text}", StringComparison.Ordinal);
    }

    [Fact]
    public void The_JSON_has_the_policy_as_an_object()
    {
        var json = JsonSerializer.Serialize(ReportOf(new UpgradeResult(HasPolicies: true, 5, [s_cut], [])), DiagnosticsJson.Default.CheckReport);

        var cause = JsonElement.Parse(json).GetProperty("cuts")[0].GetProperty("causes")[0];
        Assert.Equal(("auditMode", Manifest), ($"{cause.GetProperty("rule")}", $"{cause.GetProperty("policy")}"));
    }

    private static CheckReport ReportOf(UpgradeResult result) =>
        new(IsInstalled: true, "fabric:new", [], [.. ConnectionChecks.ResultsOf(result)], null) { Cuts = result.Cuts };
}
