using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Datapath;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Node.Base;
using Fabric.Node.Options;

namespace Fabric.Node.Compatibility.KVSwitch;

/// <summary>
/// Keeps a tunnel to every node that still runs k-vswitch, so that a cluster can move node by node. A node with an agent of Fabric is in the mesh, which
/// has the last word on its tunnel.
/// </summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class VSwitchPeers(IKubernetesApi api, NodeOptions options, NodeFold fold, IEntityHost host, TimeProvider time, AgentLog log) : IAgentPart
{
    /// <summary>The key that k-vswitch's tunnels carry.</summary>
    private const uint Key = 0;

    private const string Uid = "k-vswitch";

    private readonly HashSet<string> _reported = [];

    /// <summary>Follows the objects and the mesh until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var wake = new AsyncSignal();
        var configs = new Informer<VSwitchConfigObject, VSwitchConfigObject>(api, VSwitchConfigObject.Resource, ObjectQuery.All, c => c, time, log.Warn);
        var tunnels = fold.State.Tunnels;
        void Look()
        {
            if (!ReferenceEquals(tunnels, fold.State.Tunnels))
                wake.Set();
        }
        fold.Changed += Look;
        try
        {
            await TaskGroup.RunAsync(term => [configs.RunAsync(term), configs.Changed.SubscribeAsync(wake.Set, term), FollowAsync(term)], cancellationToken);
        }
        finally
        {
            fold.Changed -= Look;
        }

        async Task FollowAsync(CancellationToken ended)
        {
            while (true)
            {
                await wake.WaitAsync(ended);
                tunnels = fold.State.Tunnels;
                if (configs.HasSynced)
                    Tell(configs.Objects.Values, tunnels);
            }
        }
    }

    private void Tell(IEnumerable<VSwitchConfigObject> configs, ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> tunnels)
    {
        var wanted = configs.Select(Read).OfType<TunnelEvent.TunnelOpened>().ToImmutableSortedDictionary(t => t.Peer, t => t);
        foreach (var gone in tunnels.Values.Where(t => t.Key == Key && !wanted.ContainsKey(t.Peer)))
        {
            host.Tell(Tunnel.Id(gone.Peer), new Tunnel.Command.Close(gone.Peer, "its VSwitchConfig is gone"), CorrelationId.None);
        }
        // The entity ignores what it knows already.
        foreach (var peer in wanted.Values.Where(p => tunnels.GetValueOrDefault(p.Peer) is null or { Key: Key }))
            host.Tell(Tunnel.Id(peer.Peer), new Tunnel.Command.Open(peer), CorrelationId.None);
    }

    /// <returns>Null for this node's own object, and for one that can't be followed, which is reported once.</returns>
    private TunnelEvent.TunnelOpened? Read(VSwitchConfigObject config)
    {
        var (name, spec) = (config.Metadata.Name ?? "", config.Spec ?? new VSwitchConfigSpec());
        if (name == options.NodeName.Value)
            return null;
        var overlay = options.Overlay.ToString().ToLowerInvariant();
        var fault = NodeName.Fault(name) is { } wrong ? wrong
            : !Cidr.TryParse(spec.PodCIDR, CultureInfo.InvariantCulture, out var pods) ? $"spec.podCIDR '{spec.PodCIDR}' is not a CIDR"
            : !options.ClusterCidrs.Any(c => c.Overlaps(pods)) ? $"spec.podCIDR {pods} is not in --cluster-cidr {string.Join(',', options.ClusterCidrs)}"
            : !IpAddress.TryParse(spec.OverlayIP, CultureInfo.InvariantCulture, out _) ? $"spec.overlayIP '{spec.OverlayIP}' is not an IP address"
            : (spec.OverlayType is { Length: > 0 } type ? type : "vxlan") != overlay
                ? $"spec.overlayType is {spec.OverlayType}, and --overlay {overlay}: both must be the same"
            : null;
        if (fault is not null)
        {
            if (_reported.Add($"{name}: {fault}"))
                log.Warn($"the pods of node {name} can't be reached. Its VSwitchConfig: {fault}");
            return null;
        }
        return new TunnelEvent.TunnelOpened(new NodeName(name), Uid, [IpAddress.Parse(spec.OverlayIP!, CultureInfo.InvariantCulture)],
            [Cidr.Parse(spec.PodCIDR!, CultureInfo.InvariantCulture)], null, Key);
    }
}
