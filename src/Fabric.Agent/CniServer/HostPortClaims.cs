using System.Collections.Immutable;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Assigns each host port to at most one pod.</summary>
/// <remarks>
/// Lives on the event loop. The node's state records which pod owns a port; a claim covers the time until the attachment is in that state. A pod that is being
/// detached owns no ports, because its rules are removed first.
/// </remarks>
internal sealed class HostPortClaims(NodeProjection projection, Func<CniSettings> settings)
{
    private readonly Dictionary<AttachmentId, CniRequest> _pending = [];

    /// <summary>Claims the request's host ports until <see cref="Release"/>.</summary>
    /// <returns>Null, or why the pod can't have them.</returns>
    public CniError? Claim(CniRequest request)
    {
        var ports = request.Configuration.Runtime.HostPorts;
        if (ports.IsEmpty)
            return null;
        var attachment = request.Attachment!.Value;
        if (Validate(request, ports) is { } error)
            return error;
        foreach (var (other, otherPorts, pod) in PortsInUse().Where(h => h.Attachment != attachment))
        {
            if (ports.FirstOrDefault(p => otherPorts.Any(p.Overlaps)) is { } taken)
                return CniErrors.HostPortTaken(taken, pod is null ? $"container {other.Container}" : $"pod {pod}", request.Correlation);
        }
        _pending[attachment] = request;
        return null;
    }

    public void Release(CniRequest request)
    {
        if (ReferenceEquals(_pending.GetValueOrDefault(request.Attachment!.Value), request))
            _pending.Remove(request.Attachment.Value);
    }

    private IEnumerable<(AttachmentId Attachment, ImmutableArray<HostPort> Ports, PodRef? Pod)> PortsInUse() =>
        projection.State.Ports.Values.Where(p => p is { IsOrphaned: false, Stage: PortStage.Requested or PortStage.Plumbing or PortStage.Ready })
            .Select(p => (p.Request!.Attachment, p.Request.Runtime.HostPorts, p.Request.Pod))
            .Concat(_pending.Select(u => (u.Key, u.Value.Configuration.Runtime.HostPorts, u.Value.Args.Pod)));

    private CniError? Validate(CniRequest request, ImmutableArray<HostPort> ports)
    {
        const string Key = "runtimeConfig.portMappings";
        if (request.Configuration.VirtualNetwork is { } network)
        {
            return CniErrors.InvalidConfiguration(
                Key, string.Join(", ", ports), $"absent on virtual network {network}: hostPorts can't reach pods on that network", request.Correlation);
        }
        if (ports.FirstOrDefault(p => p.Address is { } address && !settings().Pools.Any(pool => Port.IsPoolOf(pool, address))) is { Address: { } hostIp })
        {
            return CniErrors.InvalidConfiguration(
                Key, $"hostIP {hostIp}", $"of another family: pods have no {(hostIp.IsV6 ? "IPv6" : "IPv4")} addresses here", request.Correlation);
        }
        return projection.State.Bridge.Configured is { Overlay: not OverlayKind.Gre } bridge
            && ports.FirstOrDefault(p => p.Protocol == "udp" && p.Port == bridge.OverlayPort) is { } tunnelPort
            ? CniErrors.InvalidConfiguration(Key, tunnelPort.ToString(), "another port: the tunnels between the nodes use this one", request.Correlation)
            : null;
    }
}
