using Microsoft.Extensions.Logging;

namespace Fabric.Kubernetes;

/// <summary>An agent's one watch of all Services, and its one watch of their EndpointSlices.</summary>
public sealed class ServiceWatches(IKubernetesApi api, TimeProvider time, ILogger log, Func<double>? jitter = null)
{
    public SharedWatch<ServiceObject> Services { get; } = new(api, ServiceObject.Resource, time, log, jitter);

    public SharedWatch<EndpointSliceObject> Slices { get; } = new(api, EndpointSliceObject.Resource, time, log, jitter);
}
