using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Datapath.Reconcile;

/// <summary>Resolves the peers' MACs ahead of time for the userspace datapath, which drops a tunnel's packet while its next hop is unknown.</summary>
/// <remarks>That datapath learns from the replies that pass through it. The kernel datapath queues the packet instead. Lives on the event loop.</remarks>
public sealed class NeighborWarmer(SolicitNeighbors solicit, Func<NodeState> state, TimeProvider time, ILogger<NeighborWarmer> log)
{
    /// <summary>
    /// With more VTEPs, none is resolved ahead of time. Each takes an entry in the neighbor tables of both nodes, and all pods of a node share that table,
    /// which holds 1,024 entries by default.
    /// </summary>
    public const int MaxVteps = 256;

    /// <summary>Open vSwitch forgets an unused neighbor after 15 minutes.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(4);

    private readonly AsyncSignal _wake = new();
    private HashSet<IpAddress> _warm = [];
    private (object Tunnels, object NetworkTunnels, object? Bridge) _seen;

    /// <summary>Called when the node's state has changed.</summary>
    public void Wake()
    {
        if (!ReferenceEquals(_seen.Tunnels, state().Tunnels) || !ReferenceEquals(_seen.NetworkTunnels, state().NetworkTunnels)
            || !ReferenceEquals(_seen.Bridge, state().Bridge.Configured))
            _wake.Set();
    }

    /// <summary>Resolves all peers again.</summary>
    public void Invalidate()
    {
        _warm = [];
        _wake.Set();
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var began = time.GetTimestamp();
            while (Interval - time.GetElapsedTime(began) is var left && left > TimeSpan.Zero)
            {
                await WarmAsync(state(), cancellationToken);
                await _wake.WaitAsync(left + TimeSpan.FromMilliseconds(1), time, cancellationToken);
            }
            _warm = [];
        }
    }

    private async Task WarmAsync(NodeState now, CancellationToken cancellationToken)
    {
        _seen = (now.Tunnels, now.NetworkTunnels, now.Bridge.Configured);
        if (now.Bridge.Configured is not { } bridge || DatapathTypes.IsKernel(bridge.DatapathType))
            return;
        var vteps = now.Tunnels.Values.Concat(now.NetworkTunnels.Values).SelectMany(tunnel => tunnel.Vteps).Distinct().Take(MaxVteps + 1).ToHashSet();
        if (vteps.Count > MaxVteps)
            return;
        ImmutableArray<IpAddress> cold = [.. vteps.Except(_warm)];
        _warm = vteps;
        if (!cold.IsEmpty && await SolicitAsync(cold, cancellationToken) is [var first, ..] failures)
            log.LogWarning("the MACs of {Failed} of {Peers} peers can't be resolved, so a first packet to them may be lost: {Reason}",
                failures.Length, cold.Length, first);
    }

    private async Task<ImmutableArray<string>> SolicitAsync(ImmutableArray<IpAddress> vteps, CancellationToken cancellationToken)
    {
        try
        {
            return await solicit(vteps, cancellationToken);
        }
        catch (KernelException e)
        {
            return [.. vteps.Select(_ => e.Message)];
        }
    }
}

/// <inheritdoc cref="IKernel.SolicitNeighborsAsync"/>
public delegate Task<ImmutableArray<string>> SolicitNeighbors(ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken);
