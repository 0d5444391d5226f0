using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Datapath.Reconcile;

/// <summary>Cleans up after a restart or reboot: unfinished attachments, and leaked links, addresses and port numbers.</summary>
/// <remarks>Lives on the event loop. Each finding becomes an event of the entity that it concerns.</remarks>
/// <param name="hasDeferredDel">Such an attachment is left to its DEL, so that the journal names the runtime's request as the cause.</param>
public sealed class Recovery(
    NodeProjection projection, IEntityHost host, IKernel kernel, Reconciler reconciler, ILogger<Recovery> log, HasDeferredDel? hasDeferredDel = null)
{
    /// <summary>Runs once, before the first ADD is served.</summary>
    /// <param name="started">The agent's start event, which is recorded as the cause of each repair.</param>
    public async Task RunAsync(string bootId, Causation? started, CancellationToken cancellationToken)
    {
        var state = projection.State;
        var links = await kernel.ListHostLinksAsync(cancellationToken);
        foreach (var link in links)
        {
            if (state.Ports.ContainsKey(link.Attachment))
                reconciler.OnLinkAdded(link.Name);
        }
        foreach (var (attachment, port) in state.Ports)
        {
            // Recovering the entity resumes what it had left unfinished.
            host.Activate(Port.Id(attachment));
            if (hasDeferredDel?.Invoke(port.Request!) == true)
                continue;
            if (port.Request!.BootId != bootId)
                Tell(attachment, new Port.Command.Detach(attachment, "the machine was rebooted"), started);
            else if (port.Request.OwnerInterface is { } primary && !state.Ports.ContainsKey(attachment with { IfName = primary }))
                Tell(attachment, new Port.Command.Detach(attachment, $"the ADD of {primary}, which requested this interface, did not complete"), started);
        }
        ReleaseLeakedAllocations(state, started);
        MarkOrphans(links, started);
        await RemoveLeakedLinksAsync(state, links, cancellationToken);
    }

    /// <summary>Looks for attachments whose interface has disappeared without a DEL.</summary>
    public async Task DetectOrphansAsync(CancellationToken cancellationToken) => MarkOrphans(await kernel.ListHostLinksAsync(cancellationToken), null);

    private void MarkOrphans(ImmutableArray<HostLink> links, Causation? cause)
    {
        var existing = links.Select(l => l.Attachment).ToHashSet();
        foreach (var (attachment, port) in projection.State.Ports)
        {
            if (port.Stage == PortStage.Ready && !port.IsOrphaned && !existing.Contains(attachment) && !reconciler.IsDetachedEarly(attachment)
                && hasDeferredDel?.Invoke(port.Request!) != true)
                Tell(attachment, new Port.Command.Orphan($"{port.Request!.HostInterface} and the pod's interface are gone"), cause);
        }
    }

    /// <summary>
    /// Releases addresses and port numbers whose attachment does not exist. A port releases its own allocations, also after a crash, so this finds only
    /// those of a port that has no record of its request.
    /// </summary>
    private void ReleaseLeakedAllocations(NodeState state, Causation? cause)
    {
        foreach (var (pool, poolState) in state.Pools)
        {
            foreach (var attachment in poolState.Allocator.Allocations.Keys.Where(a => !state.Ports.ContainsKey(a)))
            {
                log.LogWarning("{Pool}: {Attachment} holds an address but is not attached; the address is released", pool, attachment);
                host.Tell(pool, new AddressPool.Command.Release(attachment), CorrelationId.None, cause);
            }
        }
        if (state.Bridge.Configured is not { } bridge)
            return;
        foreach (var attachment in state.Bridge.Allocator.Allocations.Keys.Where(a => !state.Ports.ContainsKey(a)))
        {
            log.LogWarning("bridge {Bridge}: {Attachment} holds an ofport but is not attached; the ofport is released", bridge.Bridge, attachment);
            host.Tell(Bridge.Id(bridge.Bridge), new Bridge.Command.ReleaseOfPort(attachment), CorrelationId.None, cause);
        }
    }

    private async Task RemoveLeakedLinksAsync(NodeState state, ImmutableArray<HostLink> links, CancellationToken cancellationToken)
    {
        foreach (var link in links.Where(l => !state.Ports.ContainsKey(l.Attachment)))
        {
            log.LogWarning("link {Link} is removed, because the journal has no attachment {Attachment}; if that pod still runs, recreate it",
                link.Name, link.Attachment);
            try
            {
                await kernel.DetachAsync(link.Attachment, link.Name, null, cancellationToken);
            }
            catch (KernelException e)
            {
                log.LogWarning("link {Link} could not be removed: {Reason}", link.Name, e.Message);
            }
        }
    }

    private void Tell(AttachmentId attachment, ICommand command, Causation? cause) =>
        host.Tell(Port.Id(attachment), command, CorrelationId.None, cause);
}

/// <summary>Whether the runtime has deleted the attachment while no agent answered, and that DEL has yet to be carried out.</summary>
public delegate bool HasDeferredDel(PortEvent.AttachmentRequested attached);
