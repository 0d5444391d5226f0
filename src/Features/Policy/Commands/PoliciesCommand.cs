using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;

namespace Fabric.Policy;

/// <summary><c>fabric policies [POD|POLICY]</c></summary>
internal sealed class PoliciesCommand
{
    private readonly CommonOptions _common;
    private readonly StateCommand<PoliciesAnswer> _state;
    private readonly Argument<string?> _of = new("POD|POLICY")
    {
        Description = "Show only this pod's policies, or this policy: NAMESPACE/NAME, or KIND/NAMESPACE/NAME if both have the name",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private PoliciesCommand(CommonOptions common)
    {
        _common = common;
        _state = new StateCommand<PoliciesAnswer>(common, PolicyPaths.Policies, () => PolicyAnswerJson.Default.PoliciesAnswer,
            (past, _, _) => Task.FromResult(past.Policies()),
            (answer, parsed, output) => PolicyView.Write(answer, parsed.GetValue(_of), parsed.GetValue(common.Verbose), output))
        {
            Select = (parsed, answer) => parsed.GetValue(_of) is { } name ? PolicySelection.Of(answer, Qualify(name, answer, parsed)) : answer,
            OfNamespace = new NamespaceView<PoliciesAnswer>(
                "no matching policy selects a pod", TeamPolicies.Of, answer => answer is { Pods: [], Faults: [], Audited: [] }),
        };
    }

    public static Command Make(CommonOptions common)
    {
        var policies = new PoliciesCommand(common);
        var command = policies._state.Make("policies",
            "Lists the policies that select this node's pods, with their rules, packet counters and drops.");
        command.Add(policies._of);
        command.SetAction(policies.RunAsync);
        return command;
    }

    /// <summary>For a team (a namespace-scoped user), prefixes an unqualified name with its namespace, unless it names a cluster-wide policy.</summary>
    private string Qualify(string name, PoliciesAnswer answer, ParseResult parsed) =>
        _state.TeamIn(parsed) is { } team && !name.Contains('/', StringComparison.Ordinal) && !answer.Rules.Any(rule => rule.Policy.IsCalled(name))
            ? $"{team.Namespace}/{name}"
            : name;

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_of) is not { } name || _state.IsHistorical(parsed) || FetchedJournals.AreIn(parsed) || _state.TeamIn(parsed) is not null)
            return await _state.RunAsync(parsed, cancellationToken);
        using var agent = _common.Connect(parsed);
        var (_, answer) = await agent.GetAsync(PolicyPaths.Policies, PolicyAnswerJson.Default.PoliciesAnswer, cancellationToken);
        // The name may refer to a pod on another node.
        if (PolicySelection.Of(answer, name) is { Pods: [], Rules: [] } && await Subject.Of(name).FindNodeAsync(agent, cancellationToken) is { } node)
        {
            using var other = new AgentClient(parsed.GetValue(_common.AdminSocket)!, node);
            (_, answer) = await other.GetAsync(PolicyPaths.Policies, PolicyAnswerJson.Default.PoliciesAnswer, cancellationToken);
        }
        await _state.ShowAsync(answer, parsed);
        return ExitCode.Ok;
    }
}
