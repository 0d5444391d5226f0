namespace Fabric.FlowRecords;

/// <summary>The namespaces whose objects decide about a flow.</summary>
public static class FlowNamespaces
{
    /// <returns>Those of its pods and Services; null if one is not known. Only its own node may know a remote pod's namespace.</returns>
    public static IEnumerable<string>? Of(TrafficFlow flow)
    {
        if (flow.Source.IsUnnamed || flow.Target.IsUnnamed || flow.Service is { Name: null })
            return null;
        string?[] ends = [flow.Source.Namespace, flow.Target.Namespace, flow.Service?.Name?.Split('/')[0]];
        return ends.Concat(flow.Target.Domains.Select(domain => ServiceNamed(domain)?.Namespace)).OfType<string>();
    }

    /// <returns>The Service of <c>[POD.]SERVICE.NAMESPACE.svc.DOMAIN</c> (Kubernetes, "DNS for Services and Pods"); null for any other name.</returns>
    public static (string Namespace, string Name)? ServiceNamed(string domain)
    {
        var labels = domain.Split('.');
        return Array.LastIndexOf(labels, "svc") is >= 2 and var at ? (labels[at - 1], labels[at - 2]) : null;
    }
}
