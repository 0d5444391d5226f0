using Fabric.CommandLine;
using Fabric.DomainNames;

namespace Fabric.Diagnosis.Causes;

/// <summary>The Service that a failed lookup's name stands for.</summary>
/// <param name="Current">Null if it did not exist then.</param>
internal sealed record LookedUpService(FailedLookup Lookup, ClusterName Name, ServiceTimeline Timeline, ServiceRecord? Current)
{
    /// <returns>Null unless the resolver has denied knowing a name that has the form of a Service's.</returns>
    public static async Task<LookedUpService?> FindAsync(Case c)
    {
        // To a team (a namespace-scoped user), another namespace's Service looks like one that does not exist.
        if (c.LastAttempt?.Flow is not { Lookup: { Error: FailedLookup.NoSuchName or FailedLookup.NoAddress } lookup } flow
            || ClusterName.Parse(lookup.Name, flow.Source.Namespace) is not { } name || c.Source.IsHidden(name.Namespace))
            return null;
        var timeline = await ReadAsync(name);
        // Two labels may also be a pod and its headless Service.
        var asPod = new ClusterName(name.Namespace, flow.Source.Namespace ?? "default", name.Service);
        if (timeline is { Versions.IsEmpty: true } && lookup.Name.Count('.') == 1 && await ReadAsync(asPod) is { Versions: [_, ..] } parent)
            (name, timeline) = (asPod, parent);
        if (timeline is not { RecordedSince: not null })
            return null;
        var current = timeline.Versions.LastOrDefault(version => version.Period.Contains(c.Span.From) || version.Period.Contains(c.Span.To));
        return new LookedUpService(lookup, name, timeline, current?.Service);

        Task<ServiceTimeline?> ReadAsync(ClusterName service) =>
            new NameResolver(c.Source).TimelineAsync(new EndpointName(EndpointKind.Service, service.Namespace, service.Service));
    }

    public Finding Explain(Case c, string because, string advice, params IEnumerable<string> evidence) =>
        c.Explain(Lookup, $"{c.Failure.Reason}: {because}", evidence) with { Remedy = new Remedy(advice) };
}
