using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Services.Agent;

/// <summary>Tells this node's bridge and all peers which pods its host ports lead to, so that their policies see the real server.</summary>
/// <remarks>The ports come from the Pod objects, because the plugin portmap may serve them. Lives on the event loop.</remarks>
internal sealed class HostPortPublisher(
    KubernetesLink kubernetes, NodeProjection projection, ServiceFollower services, ClusterLink cluster, WorkQueues queues, ILogger<HostPortPublisher> log)
    : IAgentPart
{
    private readonly WorkQueue _queue = queues.Create(new("host-ports") { Applies = "host ports" });
    private object? _ports;
    private bool _hasHostPorts;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        projection.Changed += OnStateChanged;
        _queue.Add();
        try
        {
            await TaskGroup.RunAsync(token =>
                [kubernetes.Pods.CacheChanged.SubscribeAsync(_queue.Add, token), _queue.RunAsync(_ => new(Publish()), token)], cancellationToken);
        }
        finally
        {
            projection.Changed -= OnStateChanged;
        }
    }

    private void OnStateChanged()
    {
        if (_hasHostPorts && !ReferenceEquals(_ports, projection.State.Ports))
            _queue.Add();
    }

    private WorkResult Publish()
    {
        if (kubernetes.Pods.All is not { } pods)
            return WorkResult.Done;
        (_ports, _hasHostPorts) = (projection.State.Ports, pods.Any(pod => !pod.HostPorts.IsEmpty));
        ImmutableArray<PodHostPort> found = _hasHostPorts ? [.. AttachedHostPorts()] : [];
        ImmutableArray<PodHostPort> published = [.. found.Take(NodeLeaseRecord.MaxHostPorts)];
        if (found.Length > published.Length && !PodHostPort.AreSame(published, cluster.HostPorts))
        {
            log.LogWarning("the pods have {Count} host ports, counted for each IP family, and other nodes learn only {Limit}: use hostNetwork for large ranges",
                found.Length, published.Length);
        }
        services.SetHostPorts(found);
        cluster.HostPorts = published;
        return WorkResult.Done;
    }

    private IEnumerable<PodHostPort> AttachedHostPorts() =>
        from port in projection.State.Ports.Values
        where port is { IsDesired: true, Request: { Virtual: null, Pod: not null } }
        let pod = kubernetes.Pods.Find(port.Request!.Pod!.Namespace, port.Request.Pod.Name)
        where pod is not null && pod.IsFor(port.Request!.Pod!)
        from hostPort in pod.HostPorts
        from address in port.Addresses
        where hostPort.AppliesToFamily(address.Address.IsV6)
        select new PodHostPort(hostPort, address.Address);
}
