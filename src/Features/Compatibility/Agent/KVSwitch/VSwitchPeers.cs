using System.Globalization;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Maintains tunnels to the nodes that still run the k-vswitch CNI plugin during a migration.</summary>
public sealed class VSwitchPeers(
    IKubernetesApi api, NodeOptions options, NodeProjection projection, IEntityHost host, TimeProvider time, ILogger<VSwitchPeers> log)
    : IAgentPart
{
    /// <summary>The tunnel key (VNI or GRE key) that k-vswitch uses.</summary>
    private const uint Key = 0;

    private const string Uid = "k-vswitch";

    public Task RunAsync(CancellationToken cancellationToken) => new ForeignTunnels(Uid, "its VSwitchConfig is gone", projection, host, log).RunAsync(
        new Informer<VSwitchConfigObject, ForeignPeer>(api, VSwitchConfigObject.Resource, ObjectQuery.All, Read, time, log), cancellationToken);

    private ForeignPeer Read(VSwitchConfigObject config)
    {
        var (name, spec) = (config.Metadata.Name ?? "", config.Spec ?? new VSwitchConfigSpec());
        if (name == options.NodeName.Value)
            return new ForeignPeer(null);
        var overlay = options.Overlay.ToString().ToLowerInvariant();
        var fault = NodeName.Validate(name) is { } nameError ? nameError
            : !Cidr.TryParse(spec.PodCIDR, CultureInfo.InvariantCulture, out var pods) ? $"spec.podCIDR '{spec.PodCIDR}' is not a CIDR"
            : !options.ClusterCidrs.Any(c => c.Overlaps(pods)) ? $"spec.podCIDR {pods} is not in --cluster-cidr {string.Join(',', options.ClusterCidrs)}"
            : !IpAddress.TryParse(spec.OverlayIP, CultureInfo.InvariantCulture, out _) ? $"spec.overlayIP '{spec.OverlayIP}' is not an IP address"
            : (spec.OverlayType is { Length: > 0 } given ? given : "vxlan") is var type && type != overlay
                ? $"spec.overlayType is {type}, and --overlay {overlay}: both must be the same"
            : null;
        return fault is not null
            ? new ForeignPeer(null, $"the pods of node {name} can't be reached. Its VSwitchConfig: {fault}")
            : new ForeignPeer(new TunnelEvent.TunnelOpened(new NodeName(name), Uid, [IpAddress.Parse(spec.OverlayIP!, CultureInfo.InvariantCulture)],
                [Cidr.Parse(spec.PodCIDR!, CultureInfo.InvariantCulture)], null, Key));
    }
}
