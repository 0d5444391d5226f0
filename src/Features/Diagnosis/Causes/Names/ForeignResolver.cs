using Fabric.DomainNames;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>Only the cluster's DNS knows a Service's name, so asking another server is the fault, whatever becomes of the query.</summary>
internal sealed class ForeignResolver() : Hypothesis(Symptom.LookupError | Symptom.Lost | Symptom.Refused)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        var isClusterName = c.Plan.Role == PlanRole.Resolver ? c.Facts.Question?.Connection.Target.Service is not null
            : await LookedUpService.FindAsync(c) is { Current: not null };
        // A node-local cache forwards to the cluster's DNS.
        if (!isClusterName || c.LastAttempt?.Flow is not { Target: { Node: null, Address: var asked }, Service: null }
            || NodeLocalServices.MayUse(asked, DnsLayout.DnsPort)
            || (await new NameResolver(c.Source).FindClusterDnsAsync())?.Service?.Versions[^1].Service is not { } dns
            || dns.Addresses.Any(frontend => frontend.Address == asked))
            return null;
        var addresses = List(dns.Addresses.Select(frontend => $"{frontend.Address}"), "or");
        var reason = c.Plan.Role == PlanRole.Resolver ? $"it asks {asked}, which is not the cluster's DNS, and {c.Failure.Reason}"
            : $"{c.Failure.Reason}: the client asks {asked}, which is not the cluster's DNS";
        return c.Explain((asked, c.Failure.Subject), reason, $"The cluster's DNS is {addresses}.") with
        {
            Remedy = new Remedy($"Let the client ask {addresses}: check its dnsPolicy, its dnsConfig, its own settings, and the kubelet's clusterDNS."),
        };
    }
}
