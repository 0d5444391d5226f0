using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Detects that the node's address or path MTU no longer matches the values that the agent runs with.</summary>
/// <param name="options">The options as given. Explicitly set values are not replaced by detected ones.</param>
/// <param name="node">The parameters that the agent runs with.</param>
internal sealed class UnderlayWatch(NodeOptions options, NodeParameters node, WorkQueues queues, ILogger<UnderlayWatch> log)
{
    /// <summary>Changes come in bursts: a DHCP client removes an address before it adds the next one.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromSeconds(1);

    /// <summary>The kernel does not report a new peer, and the path to it may have a smaller MTU.</summary>
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromSeconds(10);

    /// <summary>A check looks up the route to each peer, so the interval grows with their number.</summary>
    private const int PeersPerInterval = 500;

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("underlay"));
    private readonly ChangeSignal _checked = new();

    /// <summary>Why other nodes can't reach this one, or only with small packets, if a restart would not help; otherwise null.</summary>
    public string? Fault { get; private set; }

    /// <summary>The change that requires a restart of the agent; null if there was none.</summary>
    public string? RestartReason { get; private set; }

    /// <summary>Returns the addresses in the Node object, whether local or not. Called on the caller's loop.</summary>
    public Func<ImmutableArray<IpAddress>> GetNodeAddresses { get; set; } = () => [];

    /// <summary>The addresses from the Node object to use after the restart; if empty, they are detected at the restart.</summary>
    public ImmutableArray<IpAddress> NextAddresses { get; private set; } = [];

    /// <summary>Called when links, addresses or routes may have changed.</summary>
    public void Wake() => _queue.AddAfter(DebounceDelay);

    /// <summary>Completes once there is a <see cref="RestartReason"/>.</summary>
    /// <param name="peers">Returns the known VTEPs. Called on the caller's loop.</param>
    public Task RunAsync(Func<ImmutableArray<IpAddress>> peers, CancellationToken cancellationToken) => TaskGroup.RunAsync(
        group => [_queue.RunAsync(token => CheckAsync(peers(), token), group), _checked.UntilAsync(() => RestartReason is not null, group)], cancellationToken);

    private async ValueTask<WorkResult> CheckAsync(ImmutableArray<IpAddress> peers, CancellationToken cancellationToken)
    {
        var nodeAddresses = GetNodeAddresses();
        var (change, fault) = await Task.Run(() => Check(peers, nodeAddresses), cancellationToken);
        if (fault != Fault && fault is not null)
            log.LogWarning("the underlay: {Reason}", fault);
        else if (fault != Fault)
            log.LogInformation("the underlay's addresses and MTU match the agent's configuration again");
        if (change is not null)
            log.LogWarning("the underlay has changed: {Change}; the agent restarts with the new values", change);
        (Fault, RestartReason) = (fault, change);
        _checked.Raise();
        return WorkResult.RequeueAfter(ResyncInterval * Math.Max(1, peers.Length / PeersPerInterval)) with { Pause = DebounceDelay };
    }

    /// <summary>Compares the host's addresses and path MTU with those in use, once.</summary>
    internal (string? Change, string? Fault) Check(ImmutableArray<IpAddress> peers, ImmutableArray<IpAddress> nodeAddresses)
    {
        try
        {
            IpAddress[] lost = [.. node.Vteps.Where(v => !Underlay.IsLocalAddress(v))];
            NextAddresses = options.UnderlayAddresses.IsEmpty ? Underlay.ChooseVteps(nodeAddresses, Underlay.IsLocalAddress) : [];
            if (lost.Length > 0)
                return OnAddressLost(string.Join(", ", lost));
            if (!node.SetsTunnelSource && !peers.IsEmpty && Underlay.NeedsExplicitSource(node.Vteps, peers))
                return ($"packets to other nodes would have a source address other than {string.Join(", ", node.Vteps)}", null);
            // An address stays in use as long as the Node object lists it, regardless of the order.
            return NextAddresses.All(next => node.Vteps.Any(v => v.IsV6 == next.IsV6 && nodeAddresses.Contains(v)))
                ? CheckMtu(Underlay.FindMtu(node.Vteps, peers), !peers.IsEmpty)
                : ($"the Node object names {string.Join(", ", NextAddresses)} as this node's address, and not {string.Join(", ", node.Vteps)}", null);
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException or AgentException)
        {
            // An address disappeared between two reads, or the kernel was out of memory. The next check decides.
            return (null, Fault);
        }
    }

    private (string? Change, string? Fault) OnAddressLost(string lost)
    {
        var problem = $"{lost} is no longer an address of this machine";
        if (!options.UnderlayAddresses.IsEmpty)
            return (null, $"{problem}, so other nodes can't reach this node's pods; restore the address or change --underlay-address");
        if (!NextAddresses.IsEmpty)
            return ($"{problem}; the new address is {string.Join(", ", NextAddresses)}", null);
        if (Underlay.FindDefaultAddress() is { } next)
            return ($"{problem}; the new address is {next}", null);
        return (null, $"{problem}, and no default route provides another one: other nodes can't reach this node's pods");
    }

    private (string? Change, string? Fault) CheckMtu(UnderlayMtu mtu, bool hasPeers)
    {
        // While a cable is unplugged no peer is reachable, and the remaining routes say nothing about the paths to peers.
        if (hasPeers && !mtu.HasKnownPeers)
            return (null, null);
        if (options.MtuBytes is { } configured)
        {
            var max = node.Mtu.TunnelMtu(mtu.Largest.MtuBytes);
            return configured <= max ? (null, null)
                : (null, $"--mtu {configured}: only {max} bytes fit through {mtu.Largest.Name}, larger packets are lost");
        }
        var podMtu = node.Mtu.TunnelMtu(mtu.Smallest.MtuBytes);
        return podMtu == node.MtuBytes ? (null, null)
            : ($"{mtu.Smallest.Name} now allows a pod MTU of {podMtu} instead of {node.MtuBytes}", null);
    }
}
