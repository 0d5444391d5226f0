using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>The verdict on connections from a group of pods to a group of Services that <see cref="ServiceEvaluator"/> evaluates by their endpoints.</summary>
/// <param name="Number">The verdict's zero-based index among all verdicts of one policy state.</param>
/// <param name="Outcome">Anything but <see cref="PolicyOutcome.NotSelected"/>, which needs no flow.</param>
/// <param name="Rule">The rule that decides; 0: none.</param>
/// <param name="Pods">The source pods, each as its <see cref="PodPolicies.Key"/>.</param>
internal sealed record ServiceVerdict(int Number, PolicyOutcome Outcome, uint Rule, ImmutableArray<PolicyPeer> Services, ImmutableArray<string> Pods)
{
    /// <summary>Whether to log the packets that the rule denies.</summary>
    public bool LogsDrops { get; init; }

    /// <summary>Computes the verdicts for all Services that are evaluated by their endpoints.</summary>
    /// <remarks>
    /// Pods with the same rules are evaluated once. Services with the same verdict for every pod are grouped, so there are usually few verdicts. With one
    /// verdict for each pair, the number of flows would grow with pods times Services.
    /// </remarks>
    /// <param name="nodeAddresses">The node's own addresses.</param>
    internal static ImmutableArray<ServiceVerdict> EvaluateAll(PolicyState state, ImmutableArray<IpAddress> nodeAddresses)
    {
        var services = ServiceEvaluator.ServicesIn(state).ToArray();
        if (services.Length == 0)
            return [];
        var evaluator = new ServiceEvaluator(new PolicyEvaluator(state), nodeAddresses);
        var egress = state.Rules.Values.Where(r => r.Direction == PolicyDirection.Egress).Select(r => r.Id).ToHashSet();
        var podGroups = state.Pods.Values.Where(p => p is { Network: null, AwaitsPolicies: false })
            .GroupBy(p => $"{p.IsEgressIsolated} {string.Join(' ', p.Rules.Where(r => egress.Contains(r.Rule)).Select(r => $"{r.Rule}/{r.Port}"))}").ToArray();
        var verdicts = ImmutableArray.CreateBuilder<ServiceVerdict>();
        foreach (var serviceGroup in services.Select(s => (Service: s, Decisions: podGroups.Select(pods => evaluator.Decide(pods.First(), s)).ToArray()))
            .GroupBy(s => string.Join(' ', s.Decisions.Select(decided => $"{(int)decided.Outcome}/{decided.Rule?.Id}"))))
        {
            var decided = serviceGroup.First().Decisions;
            foreach (var group in podGroups.Index().GroupBy(pods => (decided[pods.Index].Outcome, Rule: decided[pods.Index].Rule?.Id ?? 0), pods => pods.Item))
            {
                if (group.Key.Outcome != PolicyOutcome.NotSelected)
                {
                    verdicts.Add(new ServiceVerdict(verdicts.Count, group.Key.Outcome, group.Key.Rule, [.. serviceGroup.Select(s => s.Service)],
                        [.. group.SelectMany(pods => pods).Select(p => p.Key)])
                    {
                        LogsDrops = state.Rules.GetValueOrDefault(group.Key.Rule)?.LogsDrops == true,
                    });
                }
            }
        }
        return verdicts.ToImmutable();
    }
}
