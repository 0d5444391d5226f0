using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Publishes the Open vSwitch bridges as Node resources, as ovs-cni's marker does.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class BridgeMarkerService(
    IKubernetesApi api, OwnNode ownNode, NodeOptions options, BridgeResources resources, WorkQueues queues, ILoggerFactory loggers) : IAgentPart
{
    public bool StartsBeforeRecovery => true;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var bridges = new BridgeWatch(options.OvsDb, queues.Time, loggers.CreateLogger<BridgeWatch>());
        var marker = new BridgeMarker(
            api, options.NodeName, resources, () => ownNode.Current, () => bridges.Names, queues, loggers.CreateLogger<BridgeMarker>());
        bridges.Changed = marker.Wake;
        await TaskGroup.RunAsync(
            token => [bridges.RunAsync(token), marker.RunAsync(token), ownNode.Changed.SubscribeAsync(marker.Wake, token)], cancellationToken);
    }
}
