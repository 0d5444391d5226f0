namespace Fabric.Diagnosis;

/// <summary>Finds clients that ask their node's resolver for a Service's name. Those queries bypass the bridge, so the Pod's spec is the evidence.</summary>
internal static class DnsPolicyFindings
{
    public static void AddTo(RoutePlan plan, PodFindings pods)
    {
        if (plan.Connection.Target is not { Domain: { } name, Service: { Versions: [.., var last] } } || name.Split('.')[0] != last.Service.Name)
            return;
        foreach (var route in plan.Routes.Where(route => route.Attempts.Count == 0 && route.Client.Period.IsOpen))
        {
            if (route.Client is { Pod: null, HostPod: null } || pods.StatesOf(route.Client, 0) is not [.., var pod]
                || !(pod.DnsPolicy == "Default" || pod is { DnsPolicy: null, HostNetwork: not null }))
                continue;
            var (setting, needed) = pod.HostNetwork is null ? ("dnsPolicy Default", "ClusterFirst")
                : ($"hostNetwork and dnsPolicy {pod.DnsPolicy ?? "ClusterFirst"}", "ClusterFirstWithHostNet");
            route.Findings.Add(new Finding(Cause.DnsPolicy, $"with {setting}, it asks its node's resolver for {name}", route.Client.Period)
            {
                Evidence = ["No connection to the Service was attempted."],
                LikelyCause = "The node's resolver does not know the cluster's names, so the lookup fails.",
                Remedy = new Remedy($"Set dnsPolicy: {needed} in the pod's template."),
            });
        }
    }
}
