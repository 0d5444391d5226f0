using System.Text;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Removes the nftables tables by which earlier releases enforced policies inside pods. Their rules would no longer follow changes.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class PodTables(NodeProjection projection)
{
    /// <summary>The attachments from before this agent's start that may still have a table.</summary>
    private HashSet<AttachmentId>? _pending;

    /// <exception cref="KernelException">The kernel refuses.</exception>
    public async Task RemoveAsync(PortEvent.AttachmentRequested request, CancellationToken cancellationToken)
    {
        _pending ??= [.. projection.State.Ports.Where(p => p.Value is { Stage: PortStage.Ready, Request.UserBridge: not null }).Select(p => p.Key)];
        if (!_pending.Contains(request.Attachment))
            return;
        var table = $"inet fabric-{Convert.ToHexStringLower(Encoding.UTF8.GetBytes(request.Attachment.IfName.Value))}";
        await KernelCall.RunAsync("remove the pod's nftables table", () =>
        {
            using var pod = LinuxSandbox.Find(request.Sandbox);
            using var nft = pod is null ? null : Nftables.OpenIn(pod);
            // Deleting a table that does not exist would fail.
            return nft?.Run($"table {table}\ndelete table {table}\n");
        }, cancellationToken);
        _pending.Remove(request.Attachment);
    }
}
