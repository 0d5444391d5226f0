using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>Configures BFD sessions with peers, and reports their state changes.</summary>
internal sealed class PathMonitor(ISwitch ovs, ReconcileLog log, IReconcileObserver observer, Action wake)
{
    private readonly Dictionary<NodeName, bool> _pathIsUp = [];
    private ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened>? _syncedTunnels;

    /// <summary>Adds and removes the peers' BFD ports. Runs after the work that pods wait for, because it is slow with a thousand peers.</summary>
    public async Task SyncSessionsAsync(BridgeEvent.BridgeConfigured bridge, NodeState state, bool isEnabled, bool force, CancellationToken cancellationToken)
    {
        if (isEnabled ? !force && ReferenceEquals(_syncedTunnels, state.Tunnels) : ovs.BfdSessions.IsEmpty)
            return;
        var localVteps = TunnelPortSpec.EndpointsOf(bridge);
        if (await ovs.SyncBfdPortsAsync(isEnabled ? [.. PathsTo(state.Tunnels.Values, localVteps)] : [], cancellationToken))
        {
            _syncedTunnels = state.Tunnels;
        }
        else
        {
            // Continue in the next pass, so that pending work for pods runs first.
            _syncedTunnels = null;
            wake();
        }
    }

    /// <summary>For each peer, the VTEP pair that pod traffic uses (<see cref="Pipeline.PeerFlows"/>).</summary>
    private static IEnumerable<BfdPath> PathsTo(IEnumerable<TunnelEvent.TunnelOpened> tunnels, ImmutableArray<IpAddress> localVteps) =>
        from tunnel in tunnels
        let pair = (from vtep in tunnel.Vteps from local in localVteps where local.IsV6 == vtep.IsV6 select (vtep, local)).Take(1).ToArray()
        where pair.Length == 1
        select new BfdPath(tunnel.Peer, pair[0].local, pair[0].vtep);

    /// <summary>
    /// Reports paths that went down or came up again. A path that is up when it is first seen is not reported, so a restart of the agent reports
    /// nothing. A new path that is not up yet is not reported either.
    /// </summary>
    public void ReportChanges()
    {
        foreach (var path in ovs.BfdSessions.Values)
        {
            if (!_pathIsUp.TryGetValue(path.Peer, out var wasUp))
            {
                if (path.IsUp)
                    _pathIsUp[path.Peer] = true;
                continue;
            }
            if (path.State is not { } state || path.IsUp == wasUp)
                continue;
            _pathIsUp[path.Peer] = path.IsUp;
            observer.PathChanged(path);
            log.Record(new NodeEvent.PeerPathChanged(path.Peer, state, path.Diagnostic));
        }
        foreach (var gone in _pathIsUp.Keys.Where(p => !ovs.BfdSessions.ContainsKey(p)).ToArray())
            _pathIsUp.Remove(gone);
    }
}
