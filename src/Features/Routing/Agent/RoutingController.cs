using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Mtu;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Routing.Agent;

/// <summary>Switches the node to the configured routing mode, and journals the paths that the probes find.</summary>
/// <remarks>
/// A node accepts unencapsulated packets from before its first probe reply until all peers have had time to stop sending them. So a mode change loses no
/// packet. Each step is journalled, and a restarted agent continues with the next one. Lives on the event loop.
/// </remarks>
/// <param name="areAllAgentsUp">Whether all agents are running. A node whose agent is down can't switch its paths back to the tunnel.</param>
internal sealed class RoutingController(NodeParameters node, NodeProjection projection, IEntityHost host, Reconciler reconciler, GatewayReconciler gateway,
    PathProber prober, PodMtuReconciler pods, Func<bool> areAllAgentsUp, TimeProvider time, ILogger<RoutingController> log) : IAgentPart
{
    private const int MaxPathsPerEvent = 200;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500), WriteTimeout = TimeSpan.FromSeconds(10);

    private readonly RoutingMode _mode = node.Options.RoutingMode;

    private readonly SliceWriter<RoutingState, RoutingChanged> _journal =
        new(host, projection, RoutingChanged.Stream(node.Options.NodeName), (e, source, number) => e with { Source = source, SequenceNr = number });

    private long _allUpSince = time.GetTimestamp();

    /// <summary>Why the last step failed; null if it did not.</summary>
    public string? Fault { get; private set; }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (_mode != RoutingMode.Tunnel || projection.State.Bridge.Configured?.DirectMtuBytes is not null)
        {
            if (projection.State.Bridge.Configured is { } bridge && reconciler.IsInSync)
                SetFault(await TryStepAsync(bridge, cancellationToken));
            await Task.Delay(Tick, time, cancellationToken);
        }
        await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
    }

    private async Task<string?> TryStepAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        try
        {
            return _mode == RoutingMode.Tunnel ? await RevertToTunnelsAsync(bridge, cancellationToken) : await RouteDirectlyAsync(bridge, cancellationToken);
        }
        catch (KernelException e)
        {
            return e.Message;
        }
    }

    private async Task<string?> RouteDirectlyAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        var mtu = node.Mtu.DirectMtu(node.MtuBytes);
        if (bridge.DirectMtuBytes != mtu)
            return await SetDirectMtuAsync(bridge, mtu);
        await gateway.WhenAppliedAsync(cancellationToken);
        // Raises the pods' MTU from either old value: meanwhile another feature, such as encryption, may have released the bytes that it had reserved.
        if (_journal.State.Mode == RoutingMode.Tunnel && !(await pods.ChangeAsync(bridge.MtuBytes, mtu, IsOnDefaultNetwork, cancellationToken)
            && await pods.ChangeAsync(bridge.MtuBytes + bridge.ReservedBytes, mtu, IsOnDefaultNetwork, cancellationToken)))
            return null;
        if (_journal.State.Mode != _mode)
            return await WriteAsync([]);
        return await WriteAsync(await prober.ProbeDueAsync(projection.State, cancellationToken));
    }

    private async Task<string?> RevertToTunnelsAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        if (await WriteAsync([]) is { } fault)
            return fault;
        if (!areAllAgentsUp())
            _allUpSince = time.GetTimestamp();
        if (time.GetElapsedTime(_allUpSince) < PathProber.DetectionTime(projection.State))
            return null;
        return await pods.ChangeAsync(bridge.PodMtuBytes, bridge.MtuBytes, IsOnDefaultNetwork, cancellationToken)
            ? await SetDirectMtuAsync(bridge, null) : null;
    }

    private static bool IsOnDefaultNetwork(PortEvent.AttachmentRequested request) => request.Virtual is null;

    private async Task<string?> SetDirectMtuAsync(BridgeEvent.BridgeConfigured bridge, int? mtu) =>
        await host.AskAsync(Bridge.Id(bridge.Bridge), new Bridge.Command.SetDirectMtu(mtu), new AskContext(CorrelationId.None, WriteTimeout))
            is not AskResult.Replied and var result ? $"the bridge's configuration can't be journalled: {result}" : null;

    private async Task<string?> WriteAsync(ImmutableArray<PeerRoute> probed)
    {
        var before = _journal.State;
        var fault = await _journal.WriteAsync(state => ChangesFrom(state, probed));
        if (before.Mode != _journal.State.Mode)
            log.LogInformation("the routing mode is {Mode} now", EnumNames.Of(_mode));
        foreach (var path in probed.Where(path => _journal.State.PathTo(path.Peer, path.PodCidr) != before.PathTo(path.Peer, path.PodCidr)))
            log.LogInformation("a path to another node has changed: {Route}", path);
        return fault is null ? null : $"the paths to peers can't be journalled, so the previous ones stay in effect: {fault}";
    }

    private IEnumerable<RoutingChanged> ChangesFrom(RoutingState state, ImmutableArray<PeerRoute> probed)
    {
        var peers = projection.State.Tunnels;
        ImmutableArray<Cidr> removed =
        [
            .. state.Paths.Values.Where(path => _mode == RoutingMode.Tunnel || peers.GetValueOrDefault(path.Peer)?.PodCidrs.Contains(path.PodCidr) != true)
                .Select(path => path.PodCidr),
        ];
        if (state.Mode != _mode || !removed.IsEmpty)
            yield return new RoutingChanged(_mode, [], removed);
        foreach (var changed in probed.Where(path => path != state.Paths.GetValueOrDefault(path.PodCidr)).Chunk(MaxPathsPerEvent))
            yield return new RoutingChanged(_mode, [.. changed], []);
    }

    private void SetFault(string? fault)
    {
        if (fault is not null && fault != Fault)
            log.LogWarning("direct routing: {Reason}", fault);
        Fault = fault;
    }
}
