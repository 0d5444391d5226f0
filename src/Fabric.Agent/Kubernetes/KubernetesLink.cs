using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Watches this node's Node object and pods, reads the pods' annotations, and reports Events on the pods.</summary>
/// <remarks>Lives on the event loop. Forwarding needs nothing from here, so it simply waits while the API is unreachable.</remarks>
public sealed class KubernetesLink : IKubernetesLink, IAgentPart
{
    private readonly IKubernetesApi _api;
    private readonly WorkQueues _queues;
    private readonly ILoggerFactory _loggers;
    private readonly OwnNode _ownNode;
    private readonly KnownPods _pods;
    private readonly PodEvents _events;
    private readonly PodAnnotationReader _annotations;

    /// <param name="jitter">Returns a new number from 0 to 1 on each call.</param>
    public KubernetesLink(
        IKubernetesApi api, NodeParameters node, Func<NodeState> state, WorkQueues queues, ILoggerFactory loggers, Func<double> jitter,
        NodeMetrics? metrics = null)
    {
        (_api, _queues, _loggers) = (api, queues, loggers);
        var (name, time) = (node.Options.NodeName, queues.Time);
        _ownNode = new OwnNode(api, name, time, loggers.CreateLogger<OwnNode>(), jitter);
        _pods = new KnownPods(api, name, time, loggers.CreateLogger<KnownPods>(), jitter);
        _events = new PodEvents(api, name, queues, loggers.CreateLogger<PodEvents>(), metrics);
        _annotations = new PodAnnotationReader(
            api, _pods, (pod, message) => _events.Report(pod, PodEvents.AnnotationsIgnored, message), time, loggers.CreateLogger<PodAnnotationReader>())
        {
            FindStored = uid => StoredPods?.Find(uid)?.Annotations,
            IsAttached = attachment => state().Ports.GetValueOrDefault(attachment)?.Stage == PortStage.Ready,
        };
        _annotations.Start();
    }

    public bool StartsBeforeRecovery => true;

    /// <summary>Null if the agent has no state directory.</summary>
    public StoredPods? StoredPods { get; set; }

    /// <summary>The ADD step that reads pod annotations.</summary>
    public IAddStep AnnotationReader => _annotations;

    /// <inheritdoc cref="PodAnnotationReader.Find"/>
    public PodSummary? FindPod(PodRef pod) => _annotations.Find(pod);

    /// <summary>This node's Node object.</summary>
    public OwnNode OwnNode => _ownNode;

    /// <summary>The pods of this node.</summary>
    public KnownPods Pods => _pods;

    /// <summary>Reports something about a pod as an Event on it.</summary>
    public void Report(PodRef pod, string reason, string message) => _events.Report(pod, reason, message);

    /// <summary>Reports failed CNI calls as Events on pods. It must receive the outcome of each ADD and DEL.</summary>
    public PodEvents Events => _events;

    public string? Fault => _ownNode.Fault;

    /// <summary>The addresses that the Node object currently lists; empty while the object does not exist.</summary>
    public ImmutableArray<IpAddress> NodeObjectAddresses => _ownNode.Current is { } node ? NodeAddresses.Of(node) : [];

    public async Task<string?> WaitForNodeUidAsync(CancellationToken cancellationToken)
    {
        await _ownNode.Changed.UntilAsync(() => Fault is not null || _ownNode.Current is not null, cancellationToken);
        return Fault is null ? _ownNode.Current!.Metadata.Uid : null;
    }

    public Task<string?> ReadClusterUidAsync(CancellationToken cancellationToken) => ClusterUid.ReadAsync(_api, cancellationToken);

    public INodeObjects FollowNodes() => new KubernetesNodeObjects(_api, _queues, _loggers.CreateLogger<KubernetesNodeObjects>());

    /// <summary>Follows the API's objects until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(groupToken => [_ownNode.RunAsync(groupToken), _pods.RunAsync(groupToken), _events.RunAsync(groupToken)], cancellationToken);
}
