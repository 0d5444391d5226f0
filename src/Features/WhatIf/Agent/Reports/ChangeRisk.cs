using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.WhatIf.Agent;

/// <summary>Recognizes the changes that take nothing away, such as a new image or a further rule. Missing records can hide no break of those.</summary>
internal static class ChangeRisk
{
    private const string LabelPath = "metadata.labels.";

    private static readonly string[][] s_policySelection = [["metadata", "annotations"], ["spec", "podSelector"], ["spec", "serviceAccounts"]];

    private static readonly string[] s_directions = ["ingress", "egress"];

    /// <summary>False only if the change breaks no connection, recorded or not.</summary>
    public static bool MayBreak(Scenario scenario)
    {
        var services = scenario.Now.Services.Values.ToLookup(service => service.Id.Namespace);
        var added = scenario.Forecast.NewPods(scenario.LivePods).Where(pod => scenario.Changes[pod.Owner!].Before is null);
        return !scenario.Change.Drained.IsEmpty || scenario.Budgets.Excesses.Count > 0 || scenario.Changes.Values.Any(change => !IsHarmless(change, scenario))
            || scenario.LivePods.Concat(scenario.DormantPods).Any(pod => ChangesForPeers(pod, scenario.Forecast))
            || added.Any(pod => services[pod.Namespace].Any(service => service.Selects(pod)));
    }

    private static bool IsHarmless(AppliedObject change, Scenario scenario)
    {
        if (change is { Before: { } deleted, After: null, Kind: { Role: KindRole.Policy, IsNamespaced: true } })
            return OnlyLiftsIsolation(deleted, change.Id.Namespace, scenario.Proposed);
        if (change is not { Before: { } before, After: { } after })
            return change is { After: not null, Kind.Role: KindRole.Service or KindRole.Namespace or KindRole.Workload };
        // Null stands for a field that is not a label.
        string?[] labels = [.. change.Fields.Select(f => f.Path.StartsWith(LabelPath, StringComparison.Ordinal) ? f.Path[LabelPath.Length..] : null)];
        var isNewlyEnforced = scenario.IsNewlyEnforced(change.Id);
        return change.Kind.Role switch
        {
            // Its pods decide.
            KindRole.Workload => true,
            KindRole.EndpointSlice => false,
            KindRole.Namespace => labels.All(key => key is not null && !scenario.NamespaceKeys.Contains(key)),
            KindRole.Policy when change.Kind.IsNamespaced => !isNewlyEnforced && OnlyAddsAllowRules(before, after)
                && IsolationOf(scenario.Now, change.Id) == IsolationOf(scenario.Proposed, change.Id),
            _ => !isNewlyEnforced && !labels.Contains(null),
        };
    }

    /// <summary>A deletion hands the pods to the Baseline tier, or takes rules from pods that another policy keeps isolated.</summary>
    private static bool OnlyLiftsIsolation(JsonElement deleted, string? ns, ObjectSet proposed)
    {
        var hasRules = s_directions.Any(direction => RulesOf(deleted, direction).Length > 0);
        return !proposed.Policies.Keys.Any(other => other.Namespace is null || hasRules && other.Namespace == ns);
    }

    /// <summary>A TrafficPolicy's first rule for a direction isolates it, unless the policy says otherwise.</summary>
    private static (bool Ingress, bool Egress)? IsolationOf(ObjectSet objects, ObjectId id) =>
        objects.Policies.TryGetValue(id, out var policy) ? (policy.IsolatesIngress, policy.IsolatesEgress) : null;

    /// <summary>Whether a policy keeps all its rules, for the same pods, and gets no Deny rule.</summary>
    private static bool OnlyAddsAllowRules(JsonElement before, JsonElement after) =>
        s_policySelection.All(path => JsonPaths.AreEqual(before.At(path), after.At(path)))
        && s_directions.All(direction => RulesOf(before, direction).All(old => HasRule(after, direction, old))
            && RulesOf(after, direction).All(rule => rule.TextAt("action") is null or "Allow" || HasRule(before, direction, rule)));

    private static bool HasRule(JsonElement policy, string direction, JsonElement rule) =>
        RulesOf(policy, direction).Any(other => JsonElement.DeepEquals(rule, other));

    private static JsonElement[] RulesOf(JsonElement policy, string direction) =>
        policy.At("spec", direction) is { ValueKind: JsonValueKind.Array } rules ? [.. rules.EnumerateArray()] : [];

    private static bool ChangesForPeers(Pod pod, PodForecast forecast) => forecast.After(pod) is not { HasMoved: false } successor
        || successor.Variant != pod.Variant || pod.Ports.Except(successor.Ports).Any() || pod.HostPorts.Except(successor.HostPorts).Any()
        || forecast.HasDowntime(pod);
}
