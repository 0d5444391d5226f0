using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>Serializes the creation and removal of each attachment's link.</summary>
/// <remarks>
/// A DEL may overtake an ADD. Without ordering: (1) ADD asks the kernel for the veth, (2) DEL finds neither port nor veth, (3) the veth appears, and
/// is leaked. Lives on the event loop.
/// </remarks>
public sealed class PodLinkQueue(IKernel kernel, NodeProjection projection, TimeProvider time)
{
    private readonly Dictionary<AttachmentId, Task<PodLinkResult>> _attaching = [];
    private readonly LinkBatcher _batches = new(time, () => projection.State.Ports.Values.Any(port => port.Stage == PortStage.Requested));

    /// <param name="isInBurst">Whether other pods are being attached. A single pod does not wait for a batch.</param>
    public async Task<PodLinkResult> AttachAsync(PodLinkRequest link, Sandbox sandbox, bool isInBurst, CancellationToken cancellationToken)
    {
        var attaching = CreateAsync();
        _attaching[link.Attachment] = attaching;
        try
        {
            return await attaching;
        }
        finally
        {
            if (_attaching.TryGetValue(link.Attachment, out var latest) && latest == attaching)
                _attaching.Remove(link.Attachment);
        }

        async Task<PodLinkResult> CreateAsync()
        {
            if (isInBurst)
                await _batches.JoinAsync();
            return await kernel.AttachAsync(link, sandbox, cancellationToken);
        }
    }

    public async Task DetachAsync(PortEvent.AttachmentRequested request, Sandbox? sandbox, CancellationToken cancellationToken)
    {
        await WhenNotAttachingAsync(request.Attachment);
        await kernel.DetachAsync(request, sandbox, cancellationToken);
    }

    private async Task WhenNotAttachingAsync(AttachmentId attachment)
    {
        if (!_attaching.TryGetValue(attachment, out var attaching))
            return;
        try
        {
            await attaching;
        }
        catch (Exception e) when (e is KernelException or OperationCanceledException)
        {
            // The attachment's own caller handles the failure. Here only the end of the call matters.
        }
    }
}
