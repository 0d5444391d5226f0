using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Adds and removes the blocks (per-node CIDRs) of this node's address pools, and reserves capacity for CNI ADDs in progress.</summary>
/// <remarks>
/// Take a block from the cluster before adding it, and return it only after removing it. Then no crash lets this node assign an address that another node may
/// own. Methods return the failure, or null. Lives on the event loop.
/// </remarks>
public sealed class LocalBlocks(NodeProjection projection, IEntityHost host, TimeProvider time)
{
    /// <summary>An unused block stays for this long, so that a pod's replacement needs no new one.</summary>
    public static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(10);
    private static readonly AddressPool.State s_empty = new AddressPool().Initial;

    private readonly HashSet<(PersistenceId Pool, AttachmentId Attachment)> _reserved = [];
    private readonly HashSet<PersistenceId> _shrinking = [];
    private readonly Dictionary<(PersistenceId Pool, Cidr Block), (long Timestamp, DateTimeOffset? LastRelease)> _idleSince = [];

    public AddressPool.State StateOf(PersistenceId pool) => projection.State.Pools.GetValueOrDefault(pool) ?? s_empty;

    /// <summary>Reserves capacity for one address until <see cref="EndReservations"/>, if the pool has any.</summary>
    public bool TryReserve(PersistenceId pool, AttachmentId attachment)
    {
        var state = StateOf(pool);
        if (state.Allocator.Allocations.ContainsKey(attachment) || _reserved.Contains((pool, attachment)))
            return true;
        return !_shrinking.Contains(pool) && state.CountFree() > CountPending(pool) && _reserved.Add((pool, attachment));
    }

    /// <summary>As <see cref="TryReserve"/>, but grows a full pool.</summary>
    /// <param name="grow">Takes a block and adds it.</param>
    public async Task<AskResult?> ReserveAsync(PersistenceId pool, AttachmentId attachment, Func<Task<AskResult?>> grow)
    {
        while (!TryReserve(pool, attachment))
        {
            // A DEL may have freed an address meanwhile.
            if (await grow() is { } failure)
                return TryReserve(pool, attachment) ? null : failure;
        }
        return null;
    }

    public void EndReservations(AttachmentId attachment) => _reserved.RemoveWhere(reservation => reservation.Attachment == attachment);

    /// <summary>The addresses that are neither allocated, reserved nor quarantined.</summary>
    public long CountSpare(PersistenceId pool) => StateOf(pool).CountFree(time.GetUtcNow()) - CountPending(pool);

    public Task<AskResult?> AddAsync(PersistenceId pool, PoolBlock block, Causation? cause) => AskAsync(pool, new AddressPool.Command.AddBlock(block), cause);

    /// <inheritdoc cref="AddressPool.Command.RemoveBlock"/>
    public Task<AskResult?> RemoveAsync(PersistenceId pool, Cidr block, string reason, bool isLost = false)
    {
        _idleSince.Remove((pool, block));
        return AskAsync(pool, new AddressPool.Command.RemoveBlock(block, reason, isLost));
    }

    /// <summary>Removes the added blocks in which no address has been allocated or quarantined for a while. Call it regularly.</summary>
    /// <param name="minSpare">How many spare addresses must remain.</param>
    /// <returns>The blocks to return to the cluster.</returns>
    public async Task<ImmutableArray<Cidr>> ShrinkAsync(PersistenceId pool, int minSpare)
    {
        ImmutableArray<Cidr> removed = [];
        foreach (var block in StateOf(pool).ExtraBlocks.Reverse())
        {
            var spareInBlock = long.CreateSaturating(block.CountUsable()) - CountQuarantined(pool, block.Cidr);
            if (!IsIdle(pool, block.Cidr) || CountSpare(pool) - spareInBlock < minSpare)
                continue;
            _shrinking.Add(pool);
            if (await RemoveAsync(pool, block.Cidr, "it is empty") is null)
                removed = removed.Add(block.Cidr);
            _shrinking.Remove(pool);
        }
        return removed;
    }

    /// <summary>Sends a command to one of the node's entities, and waits until the node's state includes its events.</summary>
    public async Task<AskResult?> AskAsync(PersistenceId to, ICommand command, Causation? cause = null)
    {
        if (await host.AskAsync(to, command, new AskContext(CorrelationId.None, s_askTimeout, cause)) is not AskResult.Replied and var failure)
            return failure;
        return await WhenAppliedAsync() ? null : new AskResult.Unavailable($"the change of {to} is journalled, but not applied yet");
    }

    /// <summary>Waits until the node's state includes all journalled events. Returns false after a timeout, because a stopping agent applies none.</summary>
    public async Task<bool> WhenAppliedAsync()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2), time);
        try
        {
            await projection.WhenAppliedAsync(projection.Journal.LastOrdering, timeout.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private int CountPending(PersistenceId pool) =>
        _reserved.Count(reservation => reservation.Pool == pool && !StateOf(pool).Allocator.Allocations.ContainsKey(reservation.Attachment));

    private int CountQuarantined(PersistenceId pool, Cidr block) => StateOf(pool).Allocator.QuarantinedAt(time.GetUtcNow()).Count(block.Contains);

    private bool IsIdle(PersistenceId pool, Cidr block)
    {
        var state = StateOf(pool);
        if (state.OwnersIn(block).Any())
        {
            _idleSince.Remove((pool, block));
            return false;
        }
        // A pod may have come and gone since the last call.
        var released = state.Allocator.Quarantined.Where(entry => block.Contains(entry.Key)).Max(entry => (DateTimeOffset?)entry.Value);
        if (!_idleSince.TryGetValue((pool, block), out var since) || released is not null && released != since.LastRelease)
            _idleSince[(pool, block)] = since = (time.GetTimestamp(), released);
        // If the wall clock was set back, the quarantine ends by monotonic time.
        return time.GetElapsedTime(since.Timestamp) >= (CountQuarantined(pool, block) > 0 ? Allocator<IpAddress>.Quarantine : IdleTime);
    }
}
