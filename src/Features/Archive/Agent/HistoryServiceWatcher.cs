using Fabric.Agent.Base;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Archive.Agent;

/// <summary>Watches the history server's Service. An agent on the host network can't use the cluster's DNS.</summary>
internal sealed class HistoryServiceWatcher(
    ObjectKey service, IKubernetesApi api, TimeProvider time, ILogger<HistoryServiceWatcher> log, Func<double> jitter) : IAgentPart
{
    private readonly Informer<ServiceObject, string?> _service = new(api, ServiceObject.Resource,
        new ObjectQuery(service.Namespace, FieldSelector: $"metadata.name={service.Name}"),
        found => found.Spec?.ClusterIPs?.FirstOrDefault(address => address != "None"), time, log, jitter);

    /// <summary>Null if it is not known. Any thread may read it.</summary>
    public string? ClusterIp => _service.Objects.GetValueOrDefault(service);

    public Task RunAsync(CancellationToken cancellationToken) => _service.RunAsync(cancellationToken);
}
