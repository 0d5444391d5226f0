using System.Collections.Immutable;
using System.Net.Sockets;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Deletes the neighbor entries in this node's pods that are stale after a change to a service function chain.</summary>
/// <remarks>
/// A pod's address resolves to its own MAC while the pod is in a chain, and to the virtual router's MAC otherwise. The kernel uses a stale entry for up to
/// a minute. Entries are deleted only after the flows return the new MAC, because a pod resolves the address again immediately. Lives on the event loop.
/// </remarks>
internal sealed class ChainNeighborFlusher(NodeProjection projection, Reconciler reconciler, ILogger<ChainNeighborFlusher> log) : IAgentPart
{
    private readonly ChangeSignal _wake = new();

    /// <summary>The next hops that are programmed in the flows, for each network that has any.</summary>
    private Dictionary<NetworkName, ImmutableArray<TransitPod>> _programmed = [];

    private readonly Dictionary<NetworkName, HashSet<IpAddress>> _changed = [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        reconciler.Reconciled += QueueChangedHops;
        try
        {
            QueueChangedHops();
            while (true)
            {
                await _wake.NextAsync(cancellationToken);
                var changed = _changed.ToDictionary();
                _changed.Clear();
                foreach (var port in projection.State.Ports.Values.Where(p => p is { Stage: PortStage.Ready, IsOrphaned: false }).ToArray())
                {
                    if (port.Request is { Virtual: { } virtualPort } request && changed.TryGetValue(virtualPort.Network, out var addresses)
                        && await Task.Run(() => Delete(request.Sandbox, request.Attachment.IfName, addresses), cancellationToken) is { } fault)
                        log.LogWarning("pod {Pod} may take up to a minute to use its service chain, because its neighbor entries can't be deleted: {Reason}",
                            request.Pod, fault);
                }
            }
        }
        finally
        {
            reconciler.Reconciled -= QueueChangedHops;
        }
    }

    /// <returns>The error, or null.</returns>
    private static string? Delete(SandboxRef sandbox, InterfaceName device, HashSet<IpAddress> addresses)
    {
        using var pod = LinuxSandbox.Find(sandbox);
        if (pod is null)
            return $"its network namespace {sandbox.Path} can't be opened";
        try
        {
            using var netlink = RouteNetlink.OpenIn(pod);
            if (netlink.FindLink(device.Value) is not { } link)
                return null;
            foreach (var entry in netlink.ListNeighbours(AddressFamily.InterNetwork, link.Index))
            {
                if (!entry.State.HasFlag(NeighbourStates.Permanent) && addresses.Any(a => a.ToIPAddress().Equals(entry.Address)))
                    netlink.DeleteNeighbour(link.Index, entry.Address);
            }
            return null;
        }
        catch (Exception e) when (e is NetlinkException or Linux.SystemCallException)
        {
            return e.Message;
        }
    }

    private void QueueChangedHops()
    {
        // The flows lag behind the journal, so the reconciler will call this again.
        if (reconciler.ReconciledOrdering < projection.State.Ordering)
            return;
        var current = projection.State.Networks.Values.Where(n => n.Transits is { IsDefaultOrEmpty: false })
            .ToDictionary(n => n.Network, n => n.Transits!.Value);
        foreach (var network in current.Keys.Union(_programmed.Keys))
        {
            var hops = HopsOf(current, network);
            hops.SymmetricExceptWith(HopsOf(_programmed, network));
            if (hops.Count == 0)
                continue;
            _changed[network] = [.. _changed.GetValueOrDefault(network, []), .. hops.Select(h => h.Address)];
            _wake.Raise();
        }
        _programmed = current;

        static HashSet<(IpAddress Address, MacAddress Mac)> HopsOf(Dictionary<NetworkName, ImmutableArray<TransitPod>> all, NetworkName network) =>
            [.. all.GetValueOrDefault(network, []).Select(t => (t.Address, t.Mac))];
    }
}
