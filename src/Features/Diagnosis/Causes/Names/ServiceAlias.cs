using Fabric.Messages;

namespace Fabric.Diagnosis.Causes;

/// <summary>The externalName of a Service does not resolve.</summary>
internal sealed class ServiceAlias() : Hypothesis(Symptom.LookupError)
{
    public override async Task<Verdict?> TestAsync(Case c) =>
        await LookedUpService.FindAsync(c) is not { Current: { ExternalName: { } alias } service } asked ? null
        : IpAddress.TryParse(alias, null, out var address)
            ? asked.Explain(c, $"the externalName of Service {service.Key} is the address {address}, which DNS takes for a name",
                "Use a Service without a selector, and an EndpointSlice with that address.")
            : asked.Explain(c, $"Service {service.Key} is an alias of {alias}", $"Check that {alias} is a full domain name, and resolves.");
}
