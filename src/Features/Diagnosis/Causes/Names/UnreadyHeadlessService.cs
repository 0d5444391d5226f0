using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>A headless Service has names only for its ready pods.</summary>
internal sealed class UnreadyHeadlessService() : Hypothesis(Symptom.LookupError)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        if (await LookedUpService.FindAsync(c) is not { Current: { Addresses.IsEmpty: true } service } asked)
            return null;
        var time = c.IsOngoing ? DateTimeOffset.MaxValue : c.Span.From + (c.Span.To - c.Span.From) / 2;
        var isReady = asked.Timeline.Endpoints.Where(endpoint => endpoint.Period.Contains(time))
            .ToLookup(endpoint => endpoint.State == EndpointState.Ready, endpoint => $"{endpoint.Address}");
        if (isReady.Count == 0)
            return asked.Explain(c, $"the headless Service {service.Key} has no endpoint", "Compare its selector with the pods' labels.");
        return !isReady.Contains(false) || isReady.Contains(true) && asked.Name.Host is null ? null
            : asked.Explain(c, $"the headless Service {service.Key} publishes only ready pods",
                "If the pods need each other to become ready, set the Service's publishNotReadyAddresses to true.", $"Not ready: {List(isReady[false])}.");
    }
}
