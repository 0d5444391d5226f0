using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>A pod as it is and as it would be. Compared by reference.</summary>
/// <param name="old">Null if its workload would be added.</param>
internal sealed class PodVersion(Pod? old, Pod next)
{
    public Pod? Old => old;

    public Pod New => next;
}

/// <summary>One pod of each kind in each workload that policies may select, before and after a change. A team's has only its own.</summary>
internal sealed class PodVersions
{
    private readonly Scenario _scenario;
    private readonly ILookup<string, PodVersion> _byNamespace;
    private readonly Dictionary<PeerSelector, (PodVersion[] All, PodVersion[] Changed)> _selected = [];

    public PodVersions(Scenario scenario, Stages stages, TeamView? team)
    {
        PodVersion[] existing =
        [
            .. from pod in scenario.LivePods.Concat(scenario.DormantPods)
               let successor = scenario.Forecast.After(pod)
               where successor is not null
               select new PodVersion(pod, successor),
        ];
        var added = stages.After.Pods.ExceptBy(existing.Select(pod => pod.New.Workload), pod => pod.Workload).Select(pod => new PodVersion(null, pod));
        All =
        [
            .. existing.Concat(added).Where(pod => !pod.New.Info.IsHostNetwork && team?.IsHidden(pod.New) != true)
                .DistinctBy(pod => (pod.New.Workload, pod.Old is null ? null : scenario.Budgets.VariantOf(pod.Old), pod.New.Variant)),
        ];
        (_scenario, _byNamespace) = (scenario, All.ToLookup(pod => pod.New.Namespace));
    }

    public PodVersion[] All { get; }

    /// <returns>The pods that a selector matches before or after the change, and those of them that it matches differently.</returns>
    public (PodVersion[] All, PodVersion[] Changed) SelectedBy(PeerSelector selector)
    {
        if (_selected.TryGetValue(selector, out var known))
            return known;
        var candidates = selector.Scope!.Namespace is { } ns ? _byNamespace[ns] : All;
        PodVersion[] all = [.. candidates.Where(pod => Matches(selector, pod) is not (false, false))];
        return _selected[selector] = (all, [.. all.Where(IsChanged)]);

        bool IsChanged(PodVersion pod) => Matches(selector, pod) is not (true, true) || !selector.Ports.IsEmpty && pod.Old?.Variant != pod.New.Variant;
    }

    /// <summary>Equal for the pods that the selectors don't tell apart.</summary>
    public string SignatureOf(PodVersion pod, PeerSelector[] selectors)
    {
        var namedPorts = selectors.Any(selector => !selector.Ports.IsEmpty) ? pod.New.Info.Ports.Concat(pod.Old?.Info.Ports ?? []) : [];
        return $"{pod.Old is null} {string.Concat(selectors.Select(selector => Matches(selector, pod)))} {string.Concat(namedPorts)}";
    }

    private (bool Before, bool After) Matches(PeerSelector selector, PodVersion pod) =>
        (pod.Old is not null && _scenario.Now.Selects(selector.Scope, pod.Old), _scenario.Proposed.Selects(selector.Scope, pod.New));
}
