using System.Collections.Immutable;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;
using Fabric.WhatIf;

namespace Fabric.Cli;

/// <summary>Lets the new image evaluate the recorded connections of all nodes with the cluster's policies.</summary>
/// <param name="agentNode">The node whose agent collects the records; null if no agent is ready.</param>
internal sealed class ConnectionChecks(CheckRun run, ClusterNode? agentNode, DateTimeOffset since)
{
    public const string Name = "connections";

    private const string GapCheck = "flow-records";

    public bool HasRun { get; private set; }

    /// <summary>Null unless the connections were evaluated.</summary>
    public ImmutableArray<CutConnection>? Cuts { get; private set; }

    public static CheckResult NotChecked(string reason) => CheckResult.Warn(Name, $"not checked: {reason}", null);

    public static List<CheckResult> ResultsOf(UpgradeResult result)
    {
        const string GapRemedy = "choose a --since after the gaps, or compare the policies with the changelog for what is not recorded";
        var gaps = result.Gaps.Select(gap => CheckResult.Warn(GapCheck, $"not checked: {gap.Reason}", GapRemedy) with { Node = gap.Node?.Value });
        return [SummaryOf(result), .. gaps];
    }

    /// <param name="pod">It runs the new image.</param>
    /// <param name="version">The new image's version.</param>
    public async Task<List<CheckResult>> RunAsync(TemporaryPod pod, string version)
    {
        HasRun = true;
        if (string.Equals(run.Installation.Options.GetValueOrDefault("network-policy"), "off", StringComparison.OrdinalIgnoreCase))
            return [CheckResult.Skip(Name, "policies are off")];
        if (agentNode?.AgentPod is not { } agentPod)
            return [NotChecked("no agent is ready to supply the flow records")];
        try
        {
            await using var relay = new AdminRelay(() =>
                run.Kubectl.Start(AgentPods.ExecArguments(agentPod, AdminRelay.CommandName), captureStdout: true, hasInput: true));
            using var agent = new AgentClient(relay.Path);
            var (_, members) = await agent.GetAsync(AdminPaths.Members, AdminJson.Default.MembersResult, run.Interrupted);
            if (members.Members.Where(member => !member.IsFormer).All(member => member.Version == version))
                return [CheckResult.Pass(Name, "the agents already run this version")];
            var input = await UpgradeInput.ReadAsync(new KubectlReader(run.Kubectl), agent, members, since, run.Interrupted);
            return await EvaluateAsync(pod, input);
        }
        catch (Exception e) when (e is CommandException or Kubernetes.KubernetesException)
        {
            return [NotChecked(e.Message)];
        }
    }

    private static CheckResult SummaryOf(UpgradeResult result)
    {
        if (!result.Cuts.IsEmpty)
        {
            return CheckResult.Fail(Name, $"the new policy rules would cut {result.Cuts.Sum(cut => cut.Connections)} recorded connections",
                "apply the policy of each connection that must stay. It only adds an allow rule, so apply it before you upgrade");
        }
        if (!result.Gaps.IsEmpty)
            return CheckResult.Warn(Name, "no recorded connection would be cut, but the records are incomplete", null);
        return CheckResult.Pass(Name, result.HasPolicies ? $"none of {result.Flows} recorded flows would be cut" : "the cluster has no policies");
    }

    private async Task<List<CheckResult>> EvaluateAsync(TemporaryPod pod, UpgradeInput input)
    {
        var (result, exitCode, error) = await run.Kubectl.ExecJsonAsync(pod.ExecArgs("fabric-node", UpgradeInput.CommandName),
            UpgradeJson.Default.UpgradeResult, run.Interrupted, JsonSerializer.Serialize(input, UpgradeJson.Default.UpgradeInput));
        if (result is null)
            return [NotChecked(NodeChecks.CommandFailure(Name, exitCode, error).Message)];
        Cuts = result.Cuts;
        return ResultsOf(result);
    }
}
