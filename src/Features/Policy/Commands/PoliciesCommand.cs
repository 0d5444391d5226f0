using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;

namespace Fabric.Policy;

/// <summary><c>fabric policies [POD|POLICY]</c></summary>
internal sealed class PoliciesCommand
{
    private readonly CommonOptions _common;
    private readonly StateCommand<PoliciesResult> _state;
    private readonly Argument<string?> _filter = new("POD|POLICY")
    {
        Description = "Show only this pod's policies, or this policy: NAMESPACE/NAME, or KIND/NAMESPACE/NAME if both have the name",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private PoliciesCommand(CommonOptions common)
    {
        _common = common;
        _state = new StateCommand<PoliciesResult>(common, PolicyPaths.Policies, () => PolicyResultJson.Default.PoliciesResult,
            (past, _, _) => Task.FromResult(past.Policies()),
            (result, parsed, output) => PolicyView.Write(result, parsed.GetValue(_filter), parsed.GetValue(common.Verbose), output))
        {
            Select = (parsed, result) => parsed.GetValue(_filter) is { } name ? PolicySelection.Filter(result, Qualify(name, result, parsed)) : result,
            NamespaceView = new NamespaceView<PoliciesResult>(
                "no matching policy selects a pod", TeamPolicies.Filter, result => result is { Pods: [], Faults: [], Audited: [] }),
        };
    }

    public static Command Create(CommonOptions common)
    {
        var policies = new PoliciesCommand(common);
        var command = policies._state.Create("policies",
            "Lists the policies that select this node's pods, with their rules, packet counters and drops.");
        command.Add(policies._filter);
        command.SetAction(policies.RunAsync);
        return command;
    }

    /// <summary>For a team (a namespace-scoped user), prefixes an unqualified name with its namespace, unless it names a cluster-wide policy.</summary>
    private string Qualify(string name, PoliciesResult result, ParseResult parsed) =>
        _state.GetTeamScope(parsed) is { } team && !name.Contains('/', StringComparison.Ordinal) && !result.Rules.Any(rule => rule.Policy.MatchesName(name))
            ? $"{team.Namespace}/{name}"
            : name;

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_filter) is not { } name || _state.IsHistorical(parsed) || FetchedJournals.AreRequested(parsed)
            || _state.GetTeamScope(parsed) is not null)
            return await _state.RunAsync(parsed, cancellationToken);
        using var agent = _common.Connect(parsed);
        var (_, result) = await agent.GetAsync(PolicyPaths.Policies, PolicyResultJson.Default.PoliciesResult, cancellationToken);
        // The name may refer to a pod on another node.
        if (PolicySelection.Filter(result, name) is { Pods: [], Rules: [] } && await QuerySubject.Of(name).FindNodeAsync(agent, cancellationToken) is { } node)
        {
            using var other = new AgentClient(parsed.GetValue(_common.AdminSocket)!, node);
            (_, result) = await other.GetAsync(PolicyPaths.Policies, PolicyResultJson.Default.PoliciesResult, cancellationToken);
        }
        await _state.ShowAsync(result, parsed);
        return ExitCode.Ok;
    }
}
