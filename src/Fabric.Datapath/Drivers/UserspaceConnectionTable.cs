using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Unixctl;

namespace Fabric.Datapath.Drivers;

/// <summary>The userspace datapath's connections, which ovs-vswitchd keeps itself.</summary>
/// <param name="runDirectory">Where ovs-vswitchd has its control socket.</param>
/// <param name="onFailure">Receives the reason if Open vSwitch refuses; the entries then time out.</param>
internal sealed class UserspaceConnectionTable(OpenFlowConnection connection, string datapathType, string runDirectory, Action<string> onFailure)
    : IConnectionTable
{
    /// <summary>A pass over a table of this size takes ovs-vswitchd's main thread a few milliseconds.</summary>
    private const int LargeTable = 10_000;

    /// <summary>Limits repeated flushes, in case traffic keeps shrinking the table. A flush that skips entries at least halves the table.</summary>
    private const int MaxAttempts = 16;

    public Task FlushAsync(ImmutableArray<ZonedAddress> addresses, CancellationToken cancellationToken) =>
        FlushAsync([.. addresses.SelectMany(a => ConnectionFlush.For(a.Zone, a.Address))], cancellationToken);

    /// <remarks>Before version 3.1.5 a flush skips entries when its deletions make the hash table shrink. So it is repeated until it deletes nothing.</remarks>
    public async Task FlushAsync(ImmutableArray<CtFlush> filters, CancellationToken cancellationToken)
    {
        var before = await CountAsync(cancellationToken);
        for (var attempt = 0; attempt < MaxAttempts && before != 0; attempt++)
        {
            if (!await TrySendAsync(filters, before > LargeTable, cancellationToken))
                return;
            var after = await CountAsync(cancellationToken);
            // If the count is unavailable, or traffic keeps adding entries, stop after the second attempt.
            if (after == before && after is not null || attempt > 0 && !(after < before))
                return;
            before = after;
        }
    }

    private async Task<bool> TrySendAsync(ImmutableArray<CtFlush> filters, bool isLarge, CancellationToken cancellationToken)
    {
        try
        {
            // ovs-vswitchd handles requests that arrive together in one main loop iteration. With a large table, send them singly, so that ADDs can interleave.
            foreach (var batch in filters.Chunk(isLarge ? 1 : 64))
                await Task.WhenAll(batch.Select(filter => connection.FlushConnectionsAsync(filter, cancellationToken)));
            return true;
        }
        catch (OpenFlowException e) when (e.Failure == OpenFlowFailure.Refused)
        {
            onFailure(e.ErrorName);
            return false;
        }
    }

    private async Task<int?> CountAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await ConntrackDump.CountAsync(UnixctlClient.Find(runDirectory), datapathType, cancellationToken);
        }
        catch (UnixctlException)
        {
            // If ovs-vswitchd is gone, the flush itself fails.
            return null;
        }
    }
}
