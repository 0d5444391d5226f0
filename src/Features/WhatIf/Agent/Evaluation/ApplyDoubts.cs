using Fabric.Diagnosis;
using Fabric.Kubernetes;

namespace Fabric.WhatIf.Agent;

/// <summary>A reason for which a Service may come out differently than predicted.</summary>
/// <param name="Port">The number of the Service's port; null for all.</param>
internal sealed record Doubt(ObjectId Service, int? Port, Cause Cause, string Reason, string Remedy, ResponsibleField Field);

/// <summary>Finds the changes of Services whose result depends on the tool that applies them, or on an object that is not evaluated.</summary>
internal static class ApplyDoubts
{
    public static IEnumerable<Doubt> Find(Scenario scenario, Stages stages)
    {
        var ofServices =
            from change in scenario.Changes.Values
            let before = scenario.Now.Services.GetValueOrDefault(change.Id)
            let after = scenario.Proposed.Services.GetValueOrDefault(change.Id)
            where before is not null && after is not null
            let field = new ResponsibleField(change.Proposed.File, change.Id, change.Action)
            from doubt in RepeatedPorts(before, after, field).Append(change.HasPrevious ? null : MergedSelector(before, after, stages.After, field))
            select doubt;
        var ofEndpoints =
            from entry in EndpointsOf(scenario.Change)
            where scenario.Proposed.Services.GetValueOrDefault(entry.Service) is { Selector: null }
            select new Doubt(entry.Service, null, Cause.NoEndpoint, $"its Endpoints object is {entry.Endpoints.Action}, which is not evaluated",
                "check the new addresses, or write an EndpointSlice instead", new(entry.Endpoints.File, entry.Endpoints.Id, entry.Endpoints.Action));
        return ofServices.OfType<Doubt>().Concat(ofEndpoints);
    }

    /// <summary>The changed and deleted Endpoints objects, with their Services.</summary>
    public static IEnumerable<(OtherObject Endpoints, ObjectId Service)> EndpointsOf(ProposedChange change) =>
        from other in change.Others
        where other is { Id.Kind: "Endpoints", Action: ObjectAction.Changed or ObjectAction.Deleted }
        select (other, new ObjectId(EvaluatedKind.Service, other.Id.Namespace ?? change.Namespace, other.Id.Name));

    /// <summary>Client-side patches identify a port by its number alone (kubernetes/kubernetes#105610).</summary>
    private static IEnumerable<Doubt?> RepeatedPorts(Service before, Service after, ResponsibleField field) =>
        from number in before.Ports.Select(port => port.Port).Distinct()
        let old = before.Ports.Where(port => port.Port == number).Select(KeyOf).ToHashSet()
        let next = after.Ports.Where(port => port.Port == number).Select(KeyOf).ToHashSet()
        where Math.Max(old.Count, next.Count) > 1 && !old.SetEquals(next)
        select new Doubt(before.Id, number, Cause.WrongPort,
            $"port {number} changes and has several protocols, of which kubectl apply and Helm 3 may keep only one",
            "use kubectl apply --server-side or Helm 4", field);

    private static (string?, string?, string?) KeyOf(ServicePort port) => (port.Protocol, port.Name, port.TargetPort);

    /// <summary>Without a previous manifest, kubectl apply removes no label from a selector.</summary>
    private static Doubt? MergedSelector(Service before, Service after, ClusterState state, ResponsibleField field)
    {
        var dropped = (before.Selector?.AsEnumerable() ?? []).Where(label => after.Selector?.ContainsKey(label.Key) == false).ToArray();
        if (dropped.Length == 0 || state.SelectedBy(after).Any(pod => dropped.All(label => pod.Labels.GetValueOrDefault(label.Key) == label.Value)))
            return null;
        var labels = string.Join(',', dropped.Select(label => $"{label.Key}={label.Value}"));
        return new Doubt(before.Id, null, Cause.NoEndpoint, $"kubectl apply would keep {labels} in its selector, which then matches no pod",
            "pass the previous manifests with --base, or use kubectl replace", field);
    }
}
