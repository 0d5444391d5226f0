namespace Fabric.Diagnosis;

/// <summary>A name in one of the forms in which pods ask for a Service.</summary>
/// <param name="Host">A pod's name below a headless Service.</param>
internal sealed record ClusterName(string Service, string Namespace, string? Host)
{
    /// <returns>Null for a name that is not the cluster's.</returns>
    public static ClusterName? Parse(string name, string? clientNamespace) => name.Split('.') switch
    {
        [var service] => new(service, clientNamespace ?? "default", null),
        [var service, var ns] => new(service, ns, null),
        [var service, var ns, "svc", ..] => new(service, ns, null),
        [var host, var service, var ns, "svc", ..] => new(service, ns, host),
        _ => null,
    };

    /// <summary>Whether a name may stand for a Service of this name, in any namespace.</summary>
    public static bool MayMean(string asked, string service) => Parse(asked, null)?.Service == service;

    public static bool Means(string asked, string? clientNamespace, ServiceRecord service) =>
        Parse(asked, clientNamespace) is { } name && (name.Service, name.Namespace) == (service.Name, service.Namespace);
}
