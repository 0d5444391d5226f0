using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>A node of another network plugin, as described by an API object.</summary>
/// <param name="Tunnel">The desired tunnel, with the plugin's VNI or GRE key, and the plugin's name as PeerUid. Null if the node gets no tunnel.</param>
/// <param name="Fault">A warning for the log.</param>
internal sealed record ForeignPeer(TunnelEvent.TunnelOpened? Tunnel, string? Fault = null);

/// <summary>Keeps a tunnel to every node that still runs another plugin, so that a cluster can migrate node by node.</summary>
/// <remarks>Once a node has joined Fabric's own tunnel mesh, its tunnel is no longer managed here. Lives on the event loop.</remarks>
/// <param name="closeReason">The reason given for closing a tunnel that no object requires any more.</param>
internal sealed class ForeignTunnels(string plugin, string closeReason, NodeProjection projection, IEntityHost host, ILogger log)
{
    private HashSet<string> _faults = [];

    /// <summary>Watches the objects and the mesh until cancelled.</summary>
    public async Task RunAsync<T>(Informer<T, ForeignPeer> peers, CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        var wake = new ChangeSignal();
        var tunnels = projection.State.Tunnels;
        projection.Changed += WakeIfChanged;
        try
        {
            await TaskGroup.RunAsync(
                token => [peers.RunAsync(token), peers.Changed.SubscribeAsync(wake.Raise, token), ReconcileLoopAsync(token)], cancellationToken);
        }
        finally
        {
            projection.Changed -= WakeIfChanged;
        }

        void WakeIfChanged()
        {
            if (!ReferenceEquals(tunnels, projection.State.Tunnels))
                wake.Raise();
        }

        async Task ReconcileLoopAsync(CancellationToken stopping)
        {
            while (true)
            {
                await wake.NextAsync(stopping);
                tunnels = projection.State.Tunnels;
                if (peers.HasSynced)
                    Reconcile([.. peers.Objects.Values], tunnels);
            }
        }
    }

    private void Reconcile(ForeignPeer[] peers, ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> tunnels)
    {
        var faults = peers.Select(p => p.Fault).OfType<string>().ToHashSet();
        foreach (var fault in faults.Except(_faults))
            log.LogWarning("migration from {Plugin}: {Reason}", plugin, fault);
        _faults = faults;
        var desired = peers.Select(p => p.Tunnel).OfType<TunnelEvent.TunnelOpened>().ToImmutableSortedDictionary(t => t.Peer, t => t);
        foreach (var stale in tunnels.Values.Where(t => IsManaged(t) && !desired.ContainsKey(t.Peer)))
            host.Tell(Tunnel.Id(stale.Peer), new Tunnel.Command.Close(stale.Peer, closeReason), CorrelationId.None);
        foreach (var peer in desired.Values.Where(p => !tunnels.TryGetValue(p.Peer, out var open) || IsManaged(open) && !Tunnel.AreEqual(open, p)))
            host.Tell(Tunnel.Id(peer.Peer), new Tunnel.Command.Open(peer), CorrelationId.None);
    }

    private bool IsManaged(TunnelEvent.TunnelOpened tunnel) => tunnel.Key is not null && tunnel.PeerUid == plugin;
}
