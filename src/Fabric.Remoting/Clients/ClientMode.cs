using System.Collections.Frozen;
using Fabric.Actors;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>
/// Runs an agent without a member slot (the lease needed to join the Akka cluster): it is a cluster client, and polls the store for a free slot.
/// </summary>
internal sealed class ClientMode(ClusterContext context)
{
    /// <summary>Each lease's renewal count, and when it was first seen. A lease counts as expired if its count stays the same for its duration.</summary>
    private FrozenDictionary<string, (long Count, long SeenAt)> _renewals = FrozenDictionary<string, (long, long)>.Empty;

    /// <summary>Returns when the agent has taken a slot, or its actor system has terminated.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await using var system = await context.StartSystemAsync(slot: null, cancellationToken);
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var connection = context.ConnectAsClientAsync(system.System, stopping.Token);
        try
        {
            while (!system.System.WhenTerminated.IsCompleted && !await PollAsync(system, cancellationToken))
            {
                // Without the address of any member, this agent would be cut off until the next poll.
                var interval = context.Contacts.Current is null ? context.Options.LeaseDuration : context.Options.SlotPollInterval;
                await NoThrow.Delay(interval, context.Time, cancellationToken);
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            await stopping.CancelAsync();
            await connection;
            context.Publish(new AgentClusterStatus(null, null, 0, []));
        }
    }

    /// <returns>Whether the agent has taken a slot.</returns>
    private async Task<bool> PollAsync(ClusterSystem system, CancellationToken cancellationToken)
    {
        try
        {
            var snapshot = await ReadAsync(cancellationToken);
            // Omit the partitioned agents, because a partition may heal long before the next poll.
            var status = new AgentClusterStatus(system.System, null, 0, []).WithSnapshot(snapshot, context.Slots, []) with { Partitioned = [] };
            context.StoreFault = null;
            context.Contacts.Update(status.Members);
            context.Publish(status);
            return context.ChooseSlot(snapshot) is { } slot && await slot.WriteAsync(cancellationToken) && slot.IsWritten;
        }
        catch (JournalException e)
        {
            context.StoreFault = $"the member slots can't be read: {e.Message}";
            return false;
        }
    }

    private async Task<ClusterSnapshot> ReadAsync(CancellationToken cancellationToken)
    {
        var (leases, time) = (await context.Store.ReadLeasesAsync(RemotingJson.Prefix, cancellationToken), context.Time);
        _renewals = leases.ToFrozenDictionary(l => l.Name,
            l => _renewals.TryGetValue(l.Name, out var last) && last.Count == l.Renewal ? last : (l.Renewal, time.GetTimestamp()), StringComparer.Ordinal);
        return ClusterSnapshot.Of([.. leases.Select(l => new ObservedLease(l,
            time.GetElapsedTime(_renewals[l.Name].SeenAt) >= l.Duration ? LeaseLiveness.Expired : LeaseLiveness.Live))]);
    }
}
