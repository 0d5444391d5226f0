using System.Globalization;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Prints the policies that apply to a node's pods.</summary>
internal static class PolicyView
{
    private const int MaxPodsShown = 3;

    /// <param name="filter">The pod or policy that the result is about; null: all.</param>
    /// <param name="verbose">Show every pod, and the addresses behind the rules' peers.</param>
    public static void Write(PoliciesResult result, string? filter, bool verbose, TextOutput output)
    {
        foreach (var pod in result.Pods.Where(p => p.Closed))
            output.Write($"CLOSED: {pod.Key}, because {pod.WhyClosed}; only its own node reaches it\n");
        foreach (var condition in result.Conditions)
            output.Write($"{condition}\n");
        foreach (var policy in result.Audited)
            output.Write($"AUDIT: {policy} drops nothing; fabric observe --verdict audit shows what it would drop\n");
        foreach (var fault in result.Faults)
            output.Write($"NOT APPLIED: {fault.Policy}, {fault.Field} is '{fault.Value}': {fault.Message}\n");
        if (result.Pods.IsEmpty && result.Rules.IsEmpty)
        {
            output.WriteLine(filter is null
                ? $"no policy selects a pod of {result.Node}"
                : $"no policy on {result.Node} matches '{filter}': a pod that no policy selects is not isolated, and a policy that selects no pod here "
                    + "has no rules here");
            return;
        }
        WriteRules(result, verbose, output);
        output.WriteLine();
        WritePods(result, output);
        if (!verbose)
            return;
        output.WriteLine();
        foreach (var set in result.Sets)
            output.Write($"{set.Name}: {(set.Members.IsEmpty ? "no match" : string.Join(", ", set.Members))}\n");
    }

    /// <summary>The rules in evaluation order, each with a description of its ports and the pods that it applies to.</summary>
    public static IEnumerable<(PolicyRuleEntry Rule, string Ports, IEnumerable<string> Pods)> RulesOf(PoliciesResult result)
    {
        var podsOf = result.Pods.SelectMany(p => p.Rules.Select(r => (r.Id, Pod: p, r.Port))).ToLookup(r => r.Id);
        return result.Rules.Select(r => (Rule: r, Pods: podsOf[r.Id].Select(h => h.Pod.Key).Distinct())).Concat(PoliciesWithoutRules(result))
            .OrderBy(r => r.Rule.Tier).ThenBy(r => r.Rule.Order).ThenBy(r => r.Rule.Policy).ThenBy(r => r.Rule.Direction).ThenBy(r => RuleIndexOf(r.Rule.Part))
            .Select(r => (r.Rule, PolicyFormatter.Ports(
                r.Rule.Ports, r.Rule.HasNamedPorts, podsOf[r.Rule.Id].Select(h => h.Port).OfType<PortRange>().Distinct().Order()), r.Pods));
    }

    private static void WriteRules(PoliciesResult result, bool verbose, TextOutput output)
    {
        // Past states have no counters.
        var hasCounters = result.AsOf is null;
        var table = hasCounters
            ? new Table("POLICY", "RULE", "ACTION", "PEERS", "PORTS", "PODS HERE", "PACKETS", "BYTES")
            : new Table("POLICY", "RULE", "ACTION", "PEERS", "PORTS", "PODS HERE");
        foreach (var (r, ports, localPods) in RulesOf(result))
        {
            table.Add(r.Policy.ToString(), r.Part, FormatAction(r), PolicyFormatter.Peers(r.Peers, r.Domain), ports,
                Abbreviate(localPods, verbose), Number(r.Packets), r.Bytes is { } bytes ? Humanize.Bytes(bytes) : null);
        }
        table.Write(output);
    }

    /// <summary>Rows for policies that isolate pods without allowing anything, because they have no rule to show.</summary>
    private static IEnumerable<(PolicyRuleEntry Rule, IEnumerable<string> Pods)> PoliciesWithoutRules(PoliciesResult result) =>
        result.Pods.SelectMany(p => p.IngressPolicies.Select(policy => (Policy: policy, Direction: PolicyDirection.Ingress, Pod: p.Key))
                .Concat(p.EgressPolicies.Select(policy => (Policy: policy, Direction: PolicyDirection.Egress, Pod: p.Key))))
            .GroupBy(s => (s.Policy, s.Direction), s => s.Pod)
            .Where(s => !result.Rules.Any(r => r.Policy == s.Key.Policy && r.Direction == s.Key.Direction))
            .Select(s => (new PolicyRuleEntry(0, s.Key.Policy, EnumNames.Of(s.Key.Direction), s.Key.Direction, PolicyTier.NetworkPolicy, 0, PolicyAction.Accept,
                null, [], null, false, null, null), s.AsEnumerable()));

    private static void WritePods(PoliciesResult result, TextOutput output)
    {
        var hasCounters = result.AsOf is null;
        var table = hasCounters ? new Table("POD", "INGRESS", "DROPPED", "EGRESS", "DROPPED") : new Table("POD", "INGRESS", "EGRESS");
        foreach (var p in result.Pods.OrderByDescending(p => p.Closed))
        {
            var (ingress, egress) = (IsolationOf(p, p.IngressIsolated), IsolationOf(p, p.EgressIsolated));
            if (hasCounters)
                table.Add(p.Key, ingress, Number(p.IngressDropped), egress, Number(p.EgressDropped));
            else
                table.Add(p.Key, ingress, egress);
        }
        table.Write(output);
    }

    private static string IsolationOf(SelectedPodEntry pod, bool isIsolated) => pod.Closed ? "CLOSED" : isIsolated ? "isolated" : "open";

    /// <summary>The rule's action, with DENY in capitals so that it stands out.</summary>
    private static string FormatAction(PolicyRuleEntry rule) => rule.Action == PolicyAction.Deny ? "DENY" : EnumNames.Of(rule.Action);

    private static string Abbreviate(IEnumerable<string> pods, bool all)
    {
        var names = pods.ToArray();
        return all || names.Length <= MaxPodsShown + 1
            ? string.Join(", ", names)
            : string.Create(CultureInfo.InvariantCulture, $"{string.Join(", ", names.Take(MaxPodsShown))} and {names.Length - MaxPodsShown} more");
    }

    private static string? Number(long? count) => count?.ToString(CultureInfo.InvariantCulture);

    /// <summary>A rule's index in its policy: 12 for <c>ingress[12]</c>.</summary>
    private static int RuleIndexOf(string part) => part.IndexOf('[', StringComparison.Ordinal) is > 0 and var at
        && int.TryParse(part.AsSpan(at + 1).TrimEnd(']'), CultureInfo.InvariantCulture, out var index) ? index : 0;
}
