using Fabric.Kubernetes.Pods;

namespace Fabric.Policy;

/// <summary>Restricts a policy to the peers and ports that agents without <see cref="PolicyFeature.TrafficPolicyLevel"/> can read and resolve.</summary>
/// <remarks>It fails closed: an Allow rule loses the others, and a Deny rule that has one applies to all peers or all ports instead.</remarks>
public static class EarlierFormat
{
    private const string Remedy = "see fabric status, or run fabric upgrade finalize";

    /// <returns>The same instance if the policy needs no newer format.</returns>
    public static PolicyDefinition Restrict(PolicyDefinition policy)
    {
        var problems = new ProblemList();
        var rules = policy.Rules.Select(rule => RestrictPorts(RestrictPeers(rule, problems), problems)).ToList();
        return problems.Count == 0 ? policy : policy with { Rules = [.. rules], Problems = [.. policy.Problems, .. problems.ToImmutable()] };
    }

    private static RuleDefinition RestrictPeers(RuleDefinition rule, ProblemList problems)
    {
        if (rule.Peers is not { } peers || peers.Outside.IsEmpty && !peers.Selectors.Any(IsNew))
            return rule;
        var names = peers.Selectors.Where(IsNew).Select(selector => $"{selector}")
            .Concat(peers.Outside.Select(block => OutsideSets.NameOf(block, rule.Direction)));
        problems.Add(ProblemOf(rule, rule.Direction == PolicyDirection.Ingress ? "from" : "to", names, "peers"));
        return rule with { Peers = rule.Action == PolicyAction.Deny ? null : peers with { Selectors = peers.Selectors.RemoveAll(IsNew), Outside = [] } };
    }

    private static RuleDefinition RestrictPorts(RuleDefinition rule, ProblemList problems)
    {
        if (rule.Ports is not { } ports || !ports.Numbers.Any(port => port.IsIcmp))
            return rule;
        problems.Add(ProblemOf(rule, "ports", ports.Numbers.Where(port => port.IsIcmp).Select(port => $"{port}"), "ports"));
        return rule with { Ports = rule.Action == PolicyAction.Deny ? null : ports with { Numbers = ports.Numbers.RemoveAll(port => port.IsIcmp) } };
    }

    /// <summary>An earlier leader refuses a subscription with a selector that it can't parse, and does not know the pods' service accounts.</summary>
    private static bool IsNew(PeerSelector selector) => selector.IsApiServer || selector.IsSource
        || selector.Scope?.Pods.Requirements.Any(requirement => requirement.Key == PodInfo.ServiceAccountKey) == true;

    private static PolicyProblem ProblemOf(RuleDefinition rule, string field, IEnumerable<string> values, string noun)
    {
        var effect = rule.Action == PolicyAction.Deny ? $"the rule denies all {noun}" : "it allows nothing";
        return new PolicyProblem($"spec.{rule.Part}.{field}", string.Join(", ", values.Take(3)), $"until the upgrade is finalized, {effect}: {Remedy}");
    }
}
