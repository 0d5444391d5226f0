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

    private readonly ChangeSignal _wake = new();
    private HashSet<IpAddress> _resolved = [];
    private (object Tunnels, object NetworkTunnels, object? Bridge) _lastInputs;

    /// <summary>Called when the node's state has changed.</summary>
    public void Wake()
    {
        if (!ReferenceEquals(_lastInputs.Tunnels, state().Tunnels) || !ReferenceEquals(_lastInputs.NetworkTunnels, state().NetworkTunnels)
            || !ReferenceEquals(_lastInputs.Bridge, state().Bridge.Configured))
            _wake.Raise();
    }

    /// <summary>Resolves all peers again.</summary>
    public void Invalidate()
    {
        _resolved = [];
        _wake.Raise();
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var began = time.GetTimestamp();
            while (Interval - time.GetElapsedTime(began) is var remaining && remaining > TimeSpan.Zero)
            {
                await WarmAsync(state(), cancellationToken);
                await _wake.NextAsync(remaining + TimeSpan.FromMilliseconds(1), time, cancellationToken);
            }
            _resolved = [];
        }
    }

    private async Task WarmAsync(NodeState current, CancellationToken cancellationToken)
    {
        _lastInputs = (current.Tunnels, current.NetworkTunnels, current.Bridge.Configured);
        if (current.Bridge.Configured is not { } bridge || DatapathTypes.IsKernel(bridge.DatapathType))
            return;
        var vteps = current.Tunnels.Values.Concat(current.NetworkTunnels.Values).SelectMany(tunnel => tunnel.Vteps).Distinct().Take(MaxVteps + 1).ToHashSet();
        if (vteps.Count > MaxVteps)
            return;
        ImmutableArray<IpAddress> unresolved = [.. vteps.Except(_resolved)];
        _resolved = vteps;
        if (!unresolved.IsEmpty && await SolicitAsync(unresolved, cancellationToken) is [var first, ..] failures)
            log.LogWarning("the MACs of {Failed} of {Peers} peers can't be resolved, so a first packet to them may be lost: {Reason}",
                failures.Length, unresolved.Length, first);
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
