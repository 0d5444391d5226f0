using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>This node's share of the PodIPPools: an <see cref="AddressPool"/> for each pool and IP family. Lives on the event loop.</summary>
/// <remarks>Methods return the failure, or null.</remarks>
internal sealed class LocalPools(
    AllocationFollower cluster, RouteRecorder routes, ClusterLink link, LocalBlocks blocks, NodeProjection projection,
    GatewayReconciler gateway, TimeProvider time)
{
    /// <summary>Keeps these pools' ids apart from those of networks, whose names can't contain a slash.</summary>
    private const string Prefix = "ippool/";

    private readonly KeyedLock<string> _locks = new();

    /// <summary>The address blocks, and the fixed addresses of PodIPClaims, that this node may assign to pods.</summary>
    public IEnumerable<(string Pool, PoolBlock Block)> All =>
        from pool in projection.State.Pools
        from block in pool.Value.ExtraBlocks
        where pool.Key.Key.StartsWith(Prefix, StringComparison.Ordinal)
        select (pool.Key.Key[Prefix.Length..pool.Key.Key.LastIndexOf('-')], block);

    public static PersistenceId IdOf(string pool, bool isV6) => AddressPool.Id(Prefix + pool, isV6);

    public ImmutableArray<PoolBlock> BlocksOf(string pool, bool isV6) => blocks.StateOf(IdOf(pool, isV6)).ExtraBlocks;

    /// <summary>Whether the cluster, as last read, assigns a block to this node.</summary>
    public bool Owns(string pool, PoolBlock block) =>
        projection.State.Prefixes.All.GetValueOrDefault(block.Cidr) == new RoutedPrefix(block.Cidr, cluster.Self.Node, pool, block.Claim);

    public List<PortState> PortsInBlock(string pool, Cidr block) =>
        [.. blocks.StateOf(IdOf(pool, block.IsV6)).OwnersIn(block).Select(projection.State.Ports.GetValueOrDefault).OfType<PortState>()];

    /// <summary>Runs work on a pool's blocks or on a claim exclusively, and with the cluster store's timeout.</summary>
    /// <param name="key">The pool's name, or the claim's key.</param>
    public async Task<AskResult?> RunExclusiveAsync(string key, Func<CancellationToken, Task<AskResult?>> work, CancellationToken cancellationToken)
    {
        var result = await StoreRequest.RunAsync(
            async token => await _locks.RunAsync(key, () => work(token)) ?? new AskResult.Replied(null), time, cancellationToken);
        return result is AskResult.Replied ? null : result;
    }

    /// <summary>Sends a command to the cluster with the store's timeout, and waits until this node has its outcome.</summary>
    public async Task<AskResult?> AskAsync(IpAllocator.Command command, PodRef? pod, CancellationToken cancellationToken) =>
        await StoreRequest.RunAsync(token => SendAsync(command, pod, token), time, cancellationToken) is not AskResult.Replied and var failure ? failure : null;

    /// <summary>Sends a command to the cluster, and adds the blocks that it grants. Call it within <see cref="RunExclusiveAsync"/>.</summary>
    public async Task<AskResult?> AskForBlocksAsync(string pool, IpAllocator.Command command, PodRef? pod, CancellationToken cancellationToken)
    {
        var result = await SendAsync(command, pod, cancellationToken);
        return result is AskResult.Replied { Reply: IpAllocator.Reply.Granted granted } ? await AddAsync(pool, granted.Blocks, cancellationToken) : result;
    }

    public async Task<AskResult?> DetachAsync(IEnumerable<PortState> ports, string reason)
    {
        foreach (var attachment in ports.Select(port => port.Request!.Attachment).Distinct().ToList())
        {
            if (await blocks.AskAsync(Port.Id(attachment), new Port.Command.Detach(attachment, reason)) is { } failure)
                return failure;
        }
        return null;
    }

    /// <summary>The same interface in the pod's earlier sandboxes. The kubelet has abandoned them, although their DEL may never have come.</summary>
    public List<PortState> PreviousSandboxPorts(PortEvent.AttachmentRequested request) =>
    [
        .. projection.State.Ports.Values.Where(port => port.Request is { Pod.Uid.Length: > 0 } old && old.Pod == request.Pod
            && old.Attachment != request.Attachment && old.Attachment.IfName == request.Attachment.IfName),
    ];

    private async Task<AskResult> SendAsync(IpAllocator.Command command, PodRef? pod, CancellationToken cancellationToken)
    {
        if (link.Entities?.Get(IpAllocator.Stream) is not { } allocator)
            return StoreRequest.NotConnected;
        cancellationToken.ThrowIfCancellationRequested();
        cluster.Seed(allocator);
        var result = await allocator.AskMergedAsync(command, pod?.ToObjectRef(), cancellationToken);
        var written = allocator.SequenceNr;
        if (result is AskResult.Replied)
            await routes.Changed.UntilAsync(() => routes.Version >= written, cancellationToken);
        return result;
    }

    private async Task<AskResult?> AddAsync(string pool, ImmutableArray<PoolBlock> granted, CancellationToken cancellationToken)
    {
        try
        {
            // The host decides only once for each connection whether to masquerade it, so its rules must precede the pod's first packet.
            await gateway.WhenAppliedAsync(cancellationToken);
        }
        catch (KernelException e)
        {
            return new AskResult.Unavailable(e.Message);
        }
        foreach (var block in granted)
        {
            var failure = Owns(pool, block)
                ? await blocks.AddAsync(IdOf(pool, block.Cidr.IsV6), block, cluster.CauseOf())
                : new AskResult.Unavailable($"block {block.Cidr} is no longer assigned to this node");
            if (failure is not null)
                return failure;
        }
        return null;
    }
}
