using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Mtu;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Encryption.Agent;

/// <summary>
/// Lowers the MTU of the gateway and the pods by WireGuard's overhead when the leader decides so. Until then, WireGuard packets are fragmented.
/// </summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class EncryptionMtuReconciler(NodeParameters node, NodeProjection projection, IEntityHost host, ClusterLink cluster,
    StreamFollower<ClusterKeys.State> published, PodMtuReconciler pods, WorkQueues queues, ILogger<EncryptionMtuReconciler> log) : IAgentPart
{
    /// <summary>How long a change waits for the ADDs that are in progress.</summary>
    private static readonly TimeSpan AddDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(10);

    private readonly WorkQueue _queue = queues.Create(
        new WorkQueueOptions("encryption-mtu") { Problem = "the pods' MTU can't be changed; trying again", MaxBackoff = TimeSpan.FromSeconds(8) }, log);

    /// <summary>The last change, until the pods have got it once more. An ADD that began before it gave its pod the previous MTU.</summary>
    private (int From, int To)? _toRepeat;

    public Task RunAsync(CancellationToken cancellationToken)
    {
        projection.Changed += WakeIfPending;
        return TaskGroup.RunAsync(token => [cluster.Changes.SubscribeAsync(WakeIfPending, token), _queue.RunAsync(ReconcileAsync, token)], cancellationToken);
    }

    private void WakeIfPending()
    {
        if (PendingChange() is not null)
            _queue.Add();
    }

    /// <summary>The bridge and the overhead to reserve, if that differs from its current reservation.</summary>
    private (BridgeEvent.BridgeConfigured Bridge, int Bytes)? PendingChange()
    {
        if (published.State is not { } state || projection.State.Bridge.Configured is not { } bridge)
            return null;
        var bytes = state.IsMtuReduced ? node.Mtu.ReservedBytesFor(node.Options.Encryption, node.MtuBytes, bridge.PodCidrs.Any(cidr => cidr.IsV6)) : 0;
        // A node that is switching from direct routing to tunnels finishes that MTU change first.
        var isLeavingDirectRouting = !node.Options.RoutesDirectly && bridge.DirectMtuBytes is not null;
        return bytes == bridge.ReservedBytes || isLeavingDirectRouting ? null : (bridge, bytes);
    }

    private async ValueTask<WorkResult> ReconcileAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (_toRepeat is var (from, to))
            {
                // A failure of this step must not block the next change.
                _toRepeat = null;
                _toRepeat = await pods.ChangeAsync(from, to, IsTunneled, cancellationToken) ? null : (from, to);
            }
            if (_toRepeat is null)
            {
                if (PendingChange() is not var (bridge, bytes))
                    return WorkResult.Done;
                await ChangeAsync(bridge, bytes, cancellationToken);
            }
            return WorkResult.RequeueAfter(AddDelay) with { Pause = AddDelay };
        }
        catch (KernelException e)
        {
            return WorkResult.FailedIf(e.Message);
        }
    }

    /// <summary>Changes the pods' MTU first and journals the bridge's MTU last, so that a restarted agent finishes the change.</summary>
    private async Task ChangeAsync(BridgeEvent.BridgeConfigured bridge, int bytes, CancellationToken cancellationToken)
    {
        var (from, to) = (bridge.MtuBytes, bridge.MtuBytes + bridge.ReservedBytes - bytes);
        var context = new AskContext(CorrelationId.None, WriteTimeout, published.CauseOf());
        if (!await pods.ChangeAsync(from, to, IsTunneled, cancellationToken)
            || await host.AskAsync(Bridge.Id(bridge.Bridge), new Bridge.Command.ReserveMtuBytes(bytes), context) is not AskResult.Replied)
            return;
        log.LogInformation("the pods' MTU is now {Mtu}, which {Overhead} WireGuard's overhead", to, bytes > 0 ? "allows for" : "no longer allows for");
        _toRepeat = (from, to);
    }

    /// <summary>Whether the interface's traffic may be tunneled.</summary>
    /// <remarks>Pods on a provider network have the MTU of the underlay. On a node that routes directly, some may still have the tunnel's.</remarks>
    private bool IsTunneled(PortEvent.AttachmentRequested request) =>
        request.Virtual is not { } attachment || projection.State.Networks.GetValueOrDefault(attachment.Network)?.Uplink is null;
}
