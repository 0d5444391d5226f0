using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Mtu;

/// <summary>Gives running pods a new MTU. A pod whose configuration asks for another MTU keeps it.</summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class PodMtuReconciler(IKernel kernel, LinkReconciler links, NodeProjection projection, IEntityHost host, ILogger<PodMtuReconciler> log)
{
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(10);

    private Task _lastChange = Task.CompletedTask;

    /// <summary>Changes the pods' MTU. It may be repeated, also after a crash between the journal write and the kernel call.</summary>
    /// <param name="isAffected">Selects the attachments on Fabric's bridge that get the new MTU.</param>
    /// <returns>False if it must be repeated, because a pod is still being attached or its change was not journalled.</returns>
    /// <exception cref="KernelException">The kernel rejects the change.</exception>
    public async Task<bool> ChangeAsync(int fromBytes, int toBytes, Func<PortEvent.AttachmentRequested, bool> isAffected, CancellationToken cancellationToken)
    {
        if (fromBytes == toBytes)
            return true;
        // One change at a time, or a later one could be overwritten.
        var (earlier, done) = (_lastChange, new TaskCompletionSource());
        _lastChange = done.Task;
        try
        {
            await earlier;
            foreach (var port in AffectedPorts().Where(port => port.Stage == PortStage.Ready).ToList())
                await ChangeAsync(port, fromBytes, toBytes, cancellationToken);
        }
        finally
        {
            done.SetResult();
        }
        return AffectedPorts().All(port => port.Request!.MtuBytes == toBytes);

        IEnumerable<PortState> AffectedPorts() => projection.State.Ports.Values.Where(port =>
            port is { Stage: PortStage.Requested or PortStage.Plumbing or PortStage.Ready, IsOrphaned: false }
            && port.Request is { UserBridge: null } request && isAffected(request) && (request.MtuBytes == fromBytes || request.MtuBytes == toBytes));
    }

    private async Task ChangeAsync(PortState port, int fromBytes, int toBytes, CancellationToken cancellationToken)
    {
        var attachment = port.Request!.Attachment;
        links.UpdatesInProgress.Add(attachment);
        try
        {
            var result = await host.AskAsync(Port.Id(attachment), new ChangeMtu(port.Attempt, toBytes), new AskContext(CorrelationId.None, WriteTimeout));
            if (result is AskResult.Replied { Reply: Port.Reply.Attached { State.Request: { } request } }
                && !await kernel.SetMtuAsync(request, fromBytes, cancellationToken))
                log.LogWarning("the pod of {Attachment} keeps the MTU {Mtu}, because its network namespace can't be opened: restart it", attachment, fromBytes);
        }
        finally
        {
            links.UpdatesInProgress.Remove(attachment);
        }
    }
}
