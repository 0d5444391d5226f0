using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>Paths to the peers of the mesh: which are watched, and what becomes of them.</summary>
public sealed partial class Reconciler
{
    private readonly Dictionary<NodeName, bool> _pathIsUp = [];
    private ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened>? _pathsFor;

    /// <summary>Whether the paths to peers are watched by BFD.</summary>
    public bool WatchesPaths { get; init; }

    /// <summary>Runs after everything that pods wait for, because Open vSwitch takes long to add a port for each of a thousand peers.</summary>
    private async Task WatchPathsAsync(BridgeEvent.BridgeConfigured bridge, NodeState state, bool isDue, CancellationToken cancellationToken)
    {
        if (WatchesPaths ? !isDue && ReferenceEquals(_pathsFor, state.Tunnels) : _switch.Paths.IsEmpty)
            return;
        var own = TunnelPortShape.EndpointsOf(bridge);
        if (await _switch.WatchPathsAsync(WatchesPaths ? [.. PathsTo(state.Tunnels.Values, own)] : [], cancellationToken))
        {
            _pathsFor = state.Tunnels;
        }
        else
        {
            // Let the work that came meanwhile go first.
            _pathsFor = null;
            Wake();
        }
    }

    /// <summary>The path to each peer, as the pods' packets take it (<see cref="Pipeline.PeerFlows"/>).</summary>
    private static IEnumerable<WantedPath> PathsTo(IEnumerable<TunnelEvent.TunnelOpened> tunnels, ImmutableArray<IpAddress> own) =>
        from tunnel in tunnels
        let pair = (from vtep in tunnel.Vteps from local in own where local.IsV6 == vtep.IsV6 select (vtep, local)).Take(1).ToArray()
        where pair.Length == 1
        select new WantedPath(tunnel.Peer, pair[0].local, pair[0].vtep);

    /// <summary>
    /// Reports paths that went down or came up again. A path that is up when it is first seen is not reported, so a restart of the agent reports
    /// nothing. A new path that is not up yet is not reported either.
    /// </summary>
    private void TellOfPaths()
    {
        foreach (var path in _switch.Paths.Values)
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
            _observer.PathChanged(path);
            RecordLife(new NodeEvent.PeerPathChanged(path.Peer, state, path.Diagnostic));
        }
        foreach (var gone in _pathIsUp.Keys.Where(p => !_switch.Paths.ContainsKey(p)).ToArray())
            _pathIsUp.Remove(gone);
    }
}
