using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <summary>Probes each pod CIDR of a peer to determine whether full-size packets pass in both directions without encapsulation.</summary>
/// <remarks>The peer's kernel replies, so its agent need not run. Lives on the event loop.</remarks>
internal sealed class PathProber(IDirectNetwork network, TimeProvider time)
{
    private const int MaxConcurrent = 64;

    private const int SmallPacketBytes = 100;

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1), MinInterval = TimeSpan.FromSeconds(2);

    /// <summary>Spreads the repeated probes so that about 20 paths are probed per second, however large the cluster is.</summary>
    private static readonly TimeSpan IntervalPerPath = TimeSpan.FromMilliseconds(50);

    /// <summary>A new peer has this long to set up its side before its path counts as failed.</summary>
    private static readonly TimeSpan StartupGrace = TimeSpan.FromSeconds(15);

    private readonly Dictionary<(NodeName Peer, Cidr PodCidr), (long First, long? Last)> _probed = [];

    /// <summary>How long a peer may take to notice that this node no longer replies directly.</summary>
    public static TimeSpan DetectionTime(NodeState state) => 2 * IntervalOf(state) + 15 * ProbeTimeout;

    /// <summary>Probes some of the paths that are due, those that have waited longest first.</summary>
    /// <exception cref="Datapath.Drivers.KernelException">This node can't probe.</exception>
    public async Task<ImmutableArray<PeerRoute>> ProbeDueAsync(NodeState state, CancellationToken cancellationToken)
    {
        var due = SelectDuePaths(state);
        if (due.Count == 0)
            return [];
        var (isHybrid, hasPrefixes) = (state.Routing.Mode == RoutingMode.Hybrid, state.Bridge.Configured!.RoutedCidrs is not null);
        var neighbors = isHybrid || hasPrefixes
            ? await network.FindNeighborsAsync([.. due.Select(path => state.Tunnels[path.Peer]).Distinct()], cancellationToken) : null;
        var results = await Task.WhenAll(due.Select(path => isHybrid && !neighbors!.Contains(path.PodCidr)
            ? Task.FromResult(new PeerRoute(path.Peer, path.PodCidr, PathKind.Tunnel, $"it has no {path.PodCidr.Network.Family} address in this node's subnet"))
            : ProbeAsync(state, path.Peer, path.PodCidr, cancellationToken)));
        if (hasPrefixes)
            results = [.. results.Select(path => path with { CarriesPrefixes = path.Kind == PathKind.Direct && neighbors!.Contains(path.PodCidr) })];
        foreach (var path in due)
            _probed[path] = (_probed[path].First, time.GetTimestamp());
        return [.. results.Where(path => path.Kind != PathKind.Fallback || state.Routing.PathTo(path.Peer, path.PodCidr) is not null
            || time.GetElapsedTime(_probed[(path.Peer, path.PodCidr)].First) >= StartupGrace)];
    }

    private static TimeSpan IntervalOf(NodeState state) =>
        IntervalPerPath * state.Tunnels.Count * state.PodCidrs.Length is var interval && interval > MinInterval ? interval : MinInterval;

    private List<(NodeName Peer, Cidr PodCidr)> SelectDuePaths(NodeState state)
    {
        var families = state.Bridge.Configured!.PodCidrs.Select(local => local.IsV6).ToHashSet();
        List<(NodeName Peer, Cidr PodCidr)> paths =
        [
            .. from tunnel in state.Tunnels.Values
               where tunnel.Key is null
               from cidr in tunnel.PodCidrs
               where families.Contains(cidr.IsV6)
               select (tunnel.Peer, cidr),
        ];
        foreach (var path in paths)
            _probed.TryAdd(path, (time.GetTimestamp(), null));
        foreach (var gone in _probed.Count > paths.Count ? _probed.Keys.Except(paths).ToList() : [])
            _probed.Remove(gone);
        var interval = IntervalOf(state);
        return [.. paths.Where(IsDue).OrderBy(path => _probed[path].Last).Take(MaxConcurrent)];

        bool IsDue((NodeName Peer, Cidr PodCidr) path) =>
            _probed[path].Last is not { } last || state.Routing.PathTo(path.Peer, path.PodCidr) is null || time.GetElapsedTime(last) >= interval;
    }

    private async Task<PeerRoute> ProbeAsync(NodeState state, NodeName peer, Cidr podCidr, CancellationToken cancellationToken)
    {
        var bridge = state.Bridge.Configured!;
        var (source, mtu) = (GatewayEndpoint.GatewayOf(bridge.PodCidrs.First(local => local.IsV6 == podCidr.IsV6)), bridge.PodMtuBytes);
        if (await PassesAsync(mtu))
            return new PeerRoute(peer, podCidr, PathKind.Direct, null);
        var smallProbePasses = await PassesAsync(SmallPacketBytes);
        // The path may have come up just now, or have lost only a burst.
        if ((smallProbePasses || state.Routing.IsDirect(peer, podCidr)) && await PassesAsync(mtu))
            return new PeerRoute(peer, podCidr, PathKind.Direct, null);
        return new PeerRoute(peer, podCidr, PathKind.Fallback, smallProbePasses
            ? $"direct packets of {mtu} bytes are lost, although small ones pass"
            : "direct probes get no reply");

        Task<bool> PassesAsync(int bytes) => network.ProbeAsync(source, GatewayEndpoint.GatewayOf(podCidr), bytes, ProbeTimeout, cancellationToken);
    }
}
