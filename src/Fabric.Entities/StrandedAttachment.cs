using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>
/// A pod interface that other nodes can't reach, because this node no longer owns the CIDR of its address. It prints as its pod, which is what an operator
/// deletes.
/// </summary>
/// <param name="Pod">Null outside Kubernetes.</param>
public sealed record StrandedAttachment(AttachmentId Attachment, PodRef? Pod)
{
    public override string ToString() => Pod?.ToString() ?? Attachment.ToString();
}
