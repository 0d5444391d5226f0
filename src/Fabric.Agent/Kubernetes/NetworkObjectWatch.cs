using Fabric.Agent.Base;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Kubernetes;

/// <summary>Creates the watches of a feature's kinds that define virtual networks, for <see cref="NetworkAdmission"/>.</summary>
public delegate IEnumerable<NetworkObjectWatch> NetworkObjectKinds();

/// <summary>A node's watch of one kind of objects that define virtual networks.</summary>
public sealed record NetworkObjectWatch(ResourceKind Kind, ObjectCache<NetworkObservation> Cache, Func<CancellationToken, Task> RunAsync)
{
    public static NetworkObjectWatch Of<T>(IServiceProvider services, ResourceKind<T> kind, Func<T, NetworkObservation> read)
        where T : class, IApiObject
    {
        var informer = new Informer<T, NetworkObservation>(services.GetRequiredService<IKubernetesApi>(), kind, ObjectQuery.All, read,
            services.GetRequiredService<TimeProvider>(), services.GetLogger<NetworkObjectWatch>(), services.GetRequiredService<Func<double>>())
        { IsOptional = true };
        return new NetworkObjectWatch(kind, informer, informer.RunAsync);
    }
}
