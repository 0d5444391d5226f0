using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Follows this node's own Node object.</summary>
/// <remarks>Lives on the event loop. It watches one object, so its cost does not grow with the cluster.</remarks>
/// <param name="jitter">
/// Returns a number from 0 to 1 that lengthens a delay, so that the nodes don't send their requests at the same time. Null adds no jitter.
/// </param>
public sealed class OwnNode(IKubernetesApi api, NodeName node, TimeProvider time, ILogger<OwnNode> log, Func<double>? jitter = null)
{
    private readonly Informer<NodeObject, NodeObject> _informer = new(
        api, NodeObject.Resource, new ObjectQuery(FieldSelector: $"metadata.name={node.Value}"), n => n, time, log, jitter);

    private bool _hasExisted;

    /// <summary>Raised when <see cref="Current"/> or <see cref="Fault"/> has changed.</summary>
    public ChangeSignal Changed => _informer.Changed;

    /// <summary>Why the API does not answer at present, so that <see cref="Current"/> may be stale; or null.</summary>
    public string? Fault => _informer.Fault?.Reason;

    /// <summary>The object as last reported; null if it does not exist or has not been reported yet.</summary>
    public NodeObject? Current => _informer.Objects.Values.FirstOrDefault();

    /// <summary>Compares the pod CIDRs in use with the object's. The journal and the cluster store may still have those of an earlier registration.</summary>
    /// <returns>Why new pods must not get addresses of them; null if they match, or if the API server does not answer.</returns>
    public string? CheckPodCidrs(ImmutableArray<Cidr> inUse)
    {
        _hasExisted |= Current is not null;
        if (Current is null)
            return Fault is not null || _hasExisted ? null : $"the Node object {node} {(_informer.HasSynced ? "does not exist" : "has not been read")} yet";
        var assigned = Current.Spec?.PodCIDRs ?? [];
        return inUse.All(cidr => assigned.Any(text => Cidr.ParseOrNull(text) == cidr)) ? null
            : $"the Node object has {(assigned.IsEmpty ? "no pod CIDR" : $"the pod CIDR {string.Join(", ", assigned)}")}, "
                + $"but this node still has {string.Join(", ", inUse)} of an earlier registration";
    }

    /// <summary>Waits until there is a Node object.</summary>
    public async Task<NodeObject> WaitAsync(CancellationToken cancellationToken)
    {
        await Changed.UntilAsync(() => Current is not null, cancellationToken);
        return Current!;
    }

    /// <summary>Watches the object until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _informer.RunAsync(cancellationToken);
}
