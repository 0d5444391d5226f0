namespace Fabric.Diagnosis.Causes;

/// <summary>The client asks its node's resolver for a Service's name. Those queries bypass the bridge, so the Pod's spec is the evidence.</summary>
internal sealed class NodeResolver() : Hypothesis(Symptom.Idle)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Plan.Connection.Target is not { Domain: { } name, Service.Versions: [.., var last] } || name.Split('.')[0] != last.Service.Name
            || c.Route.HasAttempts || c.ClientPod is not { } pod || !(pod.DnsPolicy == "Default" || pod is { DnsPolicy: null, HostNetwork: not null })
            || c.Probe?.Lookups.Any(lookup => !lookup.Addresses.IsEmpty) == true)
            return null;
        var (setting, needed) = pod.HostNetwork is null ? ("dnsPolicy Default", "ClusterFirst")
            : ($"hostNetwork and dnsPolicy {pod.DnsPolicy ?? "ClusterFirst"}", "ClusterFirstWithHostNet");
        return c.Explain((pod.DnsPolicy, pod.HostNetwork is null), $"with {setting}, it asks its node's resolver for {name}").Since(c.Route.Client.Period.From)
            .Infer("No connection to the Service was attempted.", "The node's resolver does not know the cluster's names, so the lookup fails.") with
        {
            Cause = Cause.DnsPolicy, Leg = null, Remedy = new Remedy($"Set dnsPolicy: {needed} in the pod's template."),
        };
    }
}
