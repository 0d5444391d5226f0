using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Sends commands for a CNI call to the entity that manages the pod's bridge port.</summary>
public static class PortRequests
{
    /// <summary>Slightly longer than the entity's own deadline for attaching a pod. The container runtime gives up only after minutes.</summary>
    public static readonly TimeSpan Timeout = Port.AttachTimeout + TimeSpan.FromSeconds(5);

    /// <summary>Sends a command to the entity of the request's attachment, with the request as the cause.</summary>
    public static Task<AskResult> AskPortAsync(this IEntityHost host, CniRequest request, ICommand command, TimeSpan? timeout = null) => host.AskAsync(
        Port.Id(request.Attachment!.Value), command, new AskContext(request.Correlation, timeout ?? Timeout, null, request.Args.Pod?.ToObjectRef()));
}
