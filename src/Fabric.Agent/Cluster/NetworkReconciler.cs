using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>
/// Joins a virtual network when its first pod arrives, and leaves it some time after its last pod is gone. It also corrects the cluster's record of this node's
/// address blocks and claims (single addresses outside those blocks).
/// </summary>
/// <remarks>
/// Lives on the event loop. To join, it writes the cluster's stream, then the journal, then the pools. To leave, it closes the pools, then writes the journal,
/// synced, then the cluster's stream. So after a crash at any point this node assigns no address from a block that another node could own. The next pass
/// releases any blocks that the cluster still assigns to this node.
/// </remarks>
public sealed class NetworkReconciler(
    NodeParameters node, NodeProjection projection, MembershipStatus membership, IEntityHost host, LocalBlocks blocks, WorkQueues queues,
    ILogger<NetworkReconciler> log)
{
    /// <summary>How long the node stays in a network after its last pod is gone, so that a replacement pod needs no new join.</summary>
    public static TimeSpan LeaveAfter => LocalBlocks.IdleTime;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2), AskTimeout = TimeSpan.FromSeconds(10);

    private readonly Dictionary<NetworkName, long> _idleSince = [];
    private readonly Dictionary<NetworkName, int> _handleCounts = [];
    private readonly EarlierNetworkUsers _earlierUsers = new();

    /// <summary>The networks for which no request to release blocks is still in flight: the store has answered this node's latest request.</summary>
    private readonly HashSet<NetworkName> _noReleaseInFlight = [];

    /// <summary>Serializes the work on each network. Otherwise a claim could be released just after an ADD has acquired it again.</summary>
    private readonly KeyedLock<NetworkName> _locks = new();

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("virtual-networks")
    {
        Problem = "this node's addresses in a virtual network can't be updated, which is retried", MinBackoff = PollInterval, MaxBackoff = 2 * PollInterval,
    }, log);

    private ClusterOperations? _cluster;
    private NetworksFollower? _follower;
    private string? _failure;

    public INetworkUplinks? Uplinks { get; set; }

    private bool HasNetworks => !projection.State.Networks.IsEmpty || !projection.State.NetworkTunnels.IsEmpty;

    /// <summary>Called when the cluster store is reached for the first time. From then on networks can be joined and left.</summary>
    /// <param name="networks">Follows the cluster's networks.</param>
    public void Connect(ClusterOperations cluster, NetworksFollower networks)
    {
        (_cluster, _follower) = (cluster, networks);
        networks.Changed += () => _queue.AddAfter(PollInterval);
    }

    /// <summary>The pools that a pod on the network gets its addresses from.</summary>
    public static ImmutableArray<PersistenceId> PoolsOf(NetworkEvent.NetworkJoined network) =>
        [.. network.FirstBlocks().Select(b => AddressPool.Id(network.Network.Value, b.IsV6))];

    /// <summary>The cluster's record of a network. Contacts the store only if this node is not in the network, which may then have been recreated.</summary>
    /// <returns><see cref="VirtualNetworks.Reply.Found"/>, Rejected if there is no such network, or Unavailable.</returns>
    public async Task<AskResult> ReadAsync(NetworkName network, CancellationToken cancellationToken)
    {
        var followed = _follower?.State?.Networks.GetValueOrDefault(network);
        return followed is not null && followed.Vni == projection.State.Networks.GetValueOrDefault(network)?.Vni
            ? new AskResult.Replied(new VirtualNetworks.Reply.Found(followed))
            : await CallStoreAsync((c, t) => c.ReadNetworkAsync(network, t), cancellationToken);
    }

    /// <summary>
    /// Makes the network usable for an attachment, and keeps it so until the returned handle is disposed of. Contacts the cluster store only for a network that
    /// this node is not in, for an address outside its blocks, or when they are full.
    /// </summary>
    /// <param name="pod">The pod behind the request, if it is known.</param>
    /// <returns>Either the handle, or the failure: Rejected if the cluster refuses, or Unavailable.</returns>
    public async Task<(NetworkHandle? Handle, AskResult? Failure)> AcquireAsync(NetworkName network, AttachmentId attachment,
        ImmutableArray<IpAddress> addresses, CorrelationId correlation, ObjectRef? pod, CancellationToken cancellationToken)
    {
        _handleCounts[network] = _handleCounts.GetValueOrDefault(network) + 1;
        var handle = new NetworkHandle(() => _handleCounts[network]--);
        try
        {
            // The wait is outside the lock, so that the timeouts of several pods do not add up.
            var failure = await _locks.RunAsync(network, PrepareAsync) ?? await WaitForUplinkAsync(handle, cancellationToken);
            if (failure is null)
                return (handle, null);
            handle.Dispose();
            return (null, failure);
        }
        catch
        {
            handle.Dispose();
            throw;
        }

        async Task<AskResult?> PrepareAsync()
        {
            if (!IsUsable(network) && await AllocateAsync(network, extraIsV6: null, correlation, pod, cancellationToken) is { } refused)
                return refused;
            handle.Joined = projection.State.Networks[network];
            foreach (var address in addresses.Where(a => !handle.Joined.Blocks.Any(b => b.Contains(a))))
            {
                if (!IsAttachedWith(network, attachment, address)
                    && await CallStoreAsync((c, t) => c.ClaimAsync(network, attachment, address, t), cancellationToken)
                        is not AskResult.Replied and var denied)
                {
                    // The rejection does not say which of the pod's addresses it concerns.
                    return addresses.Length > 1 && denied is AskResult.Rejected { Reason: var reason }
                        ? new AskResult.Rejected(reason with { Message = $"{address}: {reason.Message}" })
                        : denied;
                }
                handle.Claimed = handle.Claimed.Add(address);
            }
            foreach (var isV6 in handle.Joined.Blocks.Select(b => b.IsV6).Except(addresses.Select(a => a.IsV6)))
            {
                var pool = AddressPool.Id(network.Value, isV6);
                if (await blocks.ReserveAsync(pool, attachment, () => AllocateAsync(network, isV6, correlation, pod, cancellationToken)) is { } full)
                    return full;
            }
            return null;
        }
    }

    public Task RunAsync(CancellationToken cancellationToken)
    {
        projection.Changed += () =>
        {
            if (HasNetworks)
                _queue.AddAfter(PollInterval);
        };
        return _queue.RunAsync(RunPassAsync, cancellationToken);
    }

    /// <summary>Releases everything that this node holds in a network. The change is on disk when the call returns.</summary>
    /// <returns>False while an attachment holds an address here.</returns>
    public async Task<bool> LeaveAsync(NetworkName network, string reason)
    {
        if (!projection.State.Networks.TryGetValue(network, out var joined))
            return true;
        if (IsUsed(network))
            return false;
        // The pool decides: it refuses to close while an address is held.
        foreach (var pool in PoolsOf(joined))
        {
            if (!await AskAsync(pool, new AddressPool.Command.Close(reason)))
                return false;
        }
        if (!await AskAsync(NodeNetworks.Id(node.Options.NodeName), new NodeNetworks.Command.Leave(network, reason)))
            return false;
        await blocks.WhenAppliedAsync();
        CloseTunnels();
        return true;
    }

    /// <summary>Waits for the uplink: the host interface that connects the network to a LAN. A pod gets the uplink's MTU only during its ADD.</summary>
    private async Task<AskResult?> WaitForUplinkAsync(NetworkHandle handle, CancellationToken cancellationToken)
    {
        if (Uplinks is null)
            return null;
        var network = handle.Joined.Network;
        if (await Uplinks.WaitForUplinkAsync(network, cancellationToken) is { } reason)
            return new AskResult.Unavailable($"this node's uplink to the LAN of network {network} is not connected yet: {reason}");
        handle.Joined = handle.Joined with { Uplink = projection.State.Networks.GetValueOrDefault(network)?.Uplink };
        return null;
    }

    /// <summary>Polls while the node is in a network, because most of the work depends on its pods and on timeouts.</summary>
    private async ValueTask<WorkResult> RunPassAsync(CancellationToken cancellationToken)
    {
        await ReconcileAsync(cancellationToken);
        var isRecorded = (_follower?.State?.Networks.Values ?? [])
            .Any(n => n.Allocations.ContainsKey(node.NodeUid) || n.Claims.Values.Any(claim => claim.Uid == node.NodeUid));
        var hasWork = HasNetworks || isRecorded || _earlierUsers.IsWaiting;
        var result = _failure is null ? WorkResult.RequeueAfter(hasWork ? PollInterval : null) : WorkResult.FailedIf(_failure);
        _failure = null;
        return result;
    }

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        CloseTunnels();
        foreach (var network in projection.State.Networks.Keys.ToList())
        {
            if (IsUsed(network))
                _idleSince.Remove(network);
            else if (!_idleSince.TryGetValue(network, out var since))
                _idleSince[network] = queues.Time.GetTimestamp();
            else if (queues.Time.GetElapsedTime(since) >= LeaveAfter)
                await _locks.RunAsync(network, () => LeaveAsync(network, "its last pod is gone"));
        }
        foreach (var gone in _idleSince.Keys.Where(n => !projection.State.Networks.ContainsKey(n)).ToList())
            _idleSince.Remove(gone);
        // The cluster would reclaim any blocks that a removed node took. Continue once this node is a member again.
        if (membership.RemovalReason is not null)
            return;
        if (_follower?.State is not { } cluster)
            return;
        foreach (var (network, ns) in _earlierUsers.Update(projection.State, cluster, projection.Journal.Level))
            RecordFailure(await CallStoreAsync((c, t) => c.KeepNamespaceAsync(network, ns, t), cancellationToken));
        foreach (var network in _follower.State.Networks.Values)
            await _locks.RunAsync(network.Name, () => SyncWithClusterAsync(network, cancellationToken));
    }

    /// <summary>
    /// Compares the blocks and claims that the cluster records for this node with those in use here. The followed state may be some events old. The command is
    /// decided on the newest state, and changes nothing if the work is already done.
    /// </summary>
    private async Task<bool> SyncWithClusterAsync(VirtualNetworks.Network network, CancellationToken cancellationToken)
    {
        var allocation = network.Allocations.GetValueOrDefault(node.NodeUid);
        foreach (var (address, claim) in network.Claims.Where(c => c.Value.Uid == node.NodeUid))
        {
            if (_handleCounts.GetValueOrDefault(network.Name) == 0 && !projection.State.Ports.ContainsKey(claim.Attachment))
            {
                RecordFailure(await CallStoreAsync(
                    (c, t) => c.ReleaseClaimAsync(network.Name, claim.Attachment, address, "its pod is gone", t), cancellationToken));
            }
        }
        if (!projection.State.Networks.TryGetValue(network.Name, out var joined))
        {
            if (allocation is not null && _handleCounts.GetValueOrDefault(network.Name) == 0)
                await ReleaseAsync(network.Name, onlyBlocks: null, "its last pod is gone", cancellationToken);
        }
        else if (IsUsed(network.Name) && joined.Vni == network.Vni
            && (allocation is null || !allocation.Blocks.SequenceEqual(joined.Blocks) || joined.IsRouted != network.IsRouted || !IsUsable(network.Name)))
        {
            RecordFailure(await AllocateAsync(network.Name, extraIsV6: null, CorrelationId.None, null, cancellationToken));
        }
        else if (_handleCounts.GetValueOrDefault(network.Name) == 0 && IsUsable(network.Name))
        {
            await ShrinkAsync(joined, cancellationToken);
        }
        return true;
    }

    private bool IsUsed(NetworkName network) => _handleCounts.GetValueOrDefault(network) > 0
        || projection.State.Ports.Values.Any(p => p.Request?.Virtual?.Network == network);

    private bool IsUsable(NetworkName network) => projection.State.Networks.TryGetValue(network, out var joined)
        && !projection.State.UnconfirmedNetworks.Contains(network)
        && PoolsOf(joined).SelectMany(pool => blocks.StateOf(pool).Blocks, (_, block) => block.Cidr).Order().SequenceEqual(joined.Blocks.Order());

    private bool IsAttachedWith(NetworkName network, AttachmentId attachment, IpAddress address) =>
        projection.State.Ports.TryGetValue(attachment, out var port) && port.IsDesired
        && port.Request?.Virtual is { } v && v.Network == network && v.Claimed.Contains(address);

    /// <returns>Null once the network is usable; otherwise the failure.</returns>
    /// <remarks><c>extraIsV6</c> requests an additional block: true for IPv6, false for IPv4, null for none.</remarks>
    private async Task<AskResult?> AllocateAsync(
        NetworkName network, bool? extraIsV6, CorrelationId correlation, ObjectRef? pod, CancellationToken cancellationToken)
    {
        var inUse = projection.State.Networks.GetValueOrDefault(network)?.Blocks ?? [];
        var result =
            await CallStoreAsync(
                (c, t) => c.AllocateBlocksAsync(network, inUse, extraIsV6, mayBeReleasing: !_noReleaseInFlight.Contains(network), t), cancellationToken);
        if (result is not AskResult.Replied { Reply: VirtualNetworks.Reply.NodeBlocksAllocated granted })
            return result;
        _noReleaseInFlight.Add(network);
        var join = new NodeNetworks.Command.Join(network, granted.Vni, granted.Subnets, granted.Blocks,
            IsConfirmed: projection.State.UnconfirmedNetworks.Contains(network), Uplink: Uplinks?.UplinkOf(granted.Vni), IsRouted: granted.IsRouted);
        var context = new AskContext(correlation, AskTimeout, _follower?.CauseOf(network.Value), pod);
        if (await host.AskAsync(NodeNetworks.Id(node.Options.NodeName), join, context) is not AskResult.Replied and var refused)
            return refused;
        foreach (var (pool, command) in PoolCommands(network, granted))
        {
            if (await host.AskAsync(pool, command, context) is not AskResult.Replied and var closed)
                return closed;
        }
        await blocks.WhenAppliedAsync();
        if (!IsUsable(network))
            return new AskResult.Unavailable($"this node is still joining network {network}");
        log.LogInformation("this node's address blocks in network {Network} are {Blocks}", network, string.Join(", ", granted.Blocks));
        return null;
    }

    /// <summary>The commands that give the pools exactly these blocks. Each changes nothing if it is repeated.</summary>
    private IEnumerable<(PersistenceId Pool, AddressPool.Command Command)> PoolCommands(NetworkName network, VirtualNetworks.Reply.NodeBlocksAllocated granted)
    {
        foreach (var family in granted.Blocks.GroupBy(block => block.IsV6))
        {
            var (pool, subnet) = (AddressPool.Id(network.Value, family.Key), granted.Subnets.First(s => s.Cidr.IsV6 == family.Key));
            foreach (var lost in blocks.StateOf(pool).ExtraBlocks.Select(block => block.Cidr).Except(family))
                yield return (pool, new AddressPool.Command.RemoveBlock(lost, "the cluster no longer assigns it to this node", IsLost: true));
            yield return (pool, new AddressPool.Command.Open(family.First(), subnet));
            foreach (var block in family.Skip(1))
                yield return (pool, new AddressPool.Command.AddBlock(new PoolBlock(block, subnet)));
        }
    }

    /// <summary>Releases the added blocks that have become empty. If that is interrupted, the node adopts them again, and repeats it later.</summary>
    private async Task ShrinkAsync(NetworkEvent.NetworkJoined joined, CancellationToken cancellationToken)
    {
        ImmutableArray<Cidr> removed = [];
        foreach (var pool in PoolsOf(joined))
            removed = removed.AddRange(await blocks.ShrinkAsync(pool, minSpare: 0));
        if (removed.IsEmpty)
            return;
        var join = new NodeNetworks.Command.Join(joined.Network, joined.Vni, joined.Subnets, joined.Blocks.RemoveRange(removed), IsRouted: joined.IsRouted);
        if (await blocks.AskAsync(NodeNetworks.Id(node.Options.NodeName), join) is null)
            await ReleaseAsync(joined.Network, removed, "it is empty", cancellationToken);
    }

    private async Task ReleaseAsync(NetworkName network, ImmutableArray<Cidr>? onlyBlocks, string reason, CancellationToken cancellationToken)
    {
        _noReleaseInFlight.Remove(network);
        var result = await CallStoreAsync((c, t) => c.ReleaseBlocksAsync(network, onlyBlocks, reason, t), cancellationToken);
        if (result is AskResult.Replied)
            _noReleaseInFlight.Add(network);
        RecordFailure(result);
    }

    private Task<AskResult> CallStoreAsync(Func<ClusterOperations, CancellationToken, Task<AskResult>> ask, CancellationToken cancellationToken) =>
        _cluster is { } cluster
            ? StoreRequest.RunAsync(token => ask(cluster, token), queues.Time, cancellationToken)
            : Task.FromResult(StoreRequest.NotConnected);

    private void CloseTunnels()
    {
        foreach (var tunnel in projection.State.NetworkTunnels.Values.Where(t => !projection.State.Networks.ContainsKey(t.Network!.Value) && !IsRoutedTo(t)))
        {
            host.Tell(Tunnel.Id(tunnel.Peer, tunnel.Network),
                new Tunnel.Command.Close(tunnel.Peer, "this node has left the network", tunnel.Network),
                CorrelationId.None, projection.Origins.CauseOf([FlowPlan.OwnerOf(tunnel.Network!.Value)]).Causation);
        }
    }

    /// <summary>Whether pods of other networks need a tunnel. Without the store, they do as long as the node is in any routed network.</summary>
    private bool IsRoutedTo(TunnelEvent.TunnelOpened tunnel) => tunnel.RoutedVni is { } vni && (_follower?.State is { } networks
        ? NetworkMeshes.RoutedNetworks(projection.State, networks).Any(n => n.Vni == vni)
        : projection.State.Networks.Values.Any(n => n.IsRouted));

    private async Task<bool> AskAsync(PersistenceId to, ICommand command)
    {
        var result = await host.AskAsync(to, command, new AskContext(CorrelationId.None, AskTimeout));
        RecordFailure(result);
        return result is AskResult.Replied;
    }

    private void RecordFailure(AskResult? result) => _failure ??= StoreRequest.FailureOf(result);

    /// <summary>Keeps this node in a network while a CNI ADD is in progress.</summary>
    public sealed class NetworkHandle(Action release) : IDisposable
    {
        private Action? _release = release;

        /// <summary>The network as this node has joined it.</summary>
        public NetworkEvent.NetworkJoined Joined { get; set; } = null!;

        /// <summary>The attachment's addresses outside the node's block.</summary>
        public ImmutableArray<IpAddress> Claimed { get; set; } = [];

        public void Dispose()
        {
            _release?.Invoke();
            _release = null;
        }
    }
}
