using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Writes the agent's reports to the API: the Node's conditions and taint, its NodeNetwork, and status annotations on its pods.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="jitter">Returns a new number from 0 to 1 on each call.</param>
internal sealed class KubernetesReports(IKubernetesApi api, KubernetesLink link, NodeParameters node, Func<Readiness> readiness, NodeView view,
    Reconciler reconciler, RouteConflictGate routes, NodeProjection projection, WorkQueues queues, ILoggerFactory loggers, Func<double> jitter) : IAgentPart
{
    public bool StartsBeforeRecovery => true;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var options = node.Options;
        await TaskGroup.RunAsync(groupToken =>
        [
            new NodeObjectReconciler(api, link.OwnNode, options.NodeName, options.StartupTaint, readiness, () => reconciler.OutageReason ?? routes.Outage,
                queues, loggers.CreateLogger<NodeObjectReconciler>()).RunAsync(groupToken),
            new NodeNetworkReporter(api, link.OwnNode, node, view.ReadSummary, queues, loggers.CreateLogger<NodeNetworkReporter>(), jitter)
                .RunAsync(groupToken),
            new InterfaceStatusWriter(api, link.Pods, projection, queues, loggers.CreateLogger<InterfaceStatusWriter>()).RunAsync(groupToken),
        ], cancellationToken);
    }
}
