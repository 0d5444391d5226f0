namespace Fabric.Diagnosis.Causes;

/// <summary>The resolver denies knowing a Service that exists.</summary>
internal sealed class UnknownToResolver() : Hypothesis(Symptom.LookupError)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        if (await LookedUpService.FindAsync(c) is not { Current: { } service, Lookup.Name: var name } asked)
            return null;
        var exists = $"Service {service.Key} exists.";
        if (asked.Name.Host is { } host)
            return c.Failure.Infer(exists, $"No pod has the hostname {host} and the subdomain {service.Name}, or the StatefulSet's serviceName is another.");
        var settings = c.ClientPod is { } pod && (pod.DnsPolicy == "None" || pod.Names?.Ndots <= name.Count('.')) ? pod : null;
        if (settings is not null && !name.Contains(".svc.", StringComparison.Ordinal))
        {
            var fact = settings.DnsPolicy == "None" ? $"dnsPolicy None and the search list {settings.Names?.Searches ?? "(empty)"}"
                : $"ndots {settings.Names!.Ndots}";
            return c.Failure.Infer($"{exists} {settings.Key} has {fact}.", "The client does not try the name with the cluster's domains.") with
            {
                Remedy = new Remedy("Let the client use the Service's full name, or correct its dnsConfig."),
            };
        }
        // A probe that has found the name with the pod's search list shows which full name the resolver knows.
        if (c.Probe?.Lookups.FirstOrDefault(lookup => !lookup.Addresses.IsEmpty) is { } found)
            return new Observation($"{exists} {found.Resolver} knows it as {found.Name}.");
        return name.Contains(".svc.", StringComparison.Ordinal)
            ? asked.Explain(c, $"the resolver does not know the full name of Service {service.Key}, which exists",
                "Check that the name ends with the cluster's domain, and that the DNS server can watch Services: see its log.")
            : new Observation(exists);
    }
}
