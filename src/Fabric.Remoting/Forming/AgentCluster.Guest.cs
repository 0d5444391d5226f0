using System.Collections.Frozen;
using Fabric.Actors;
using Fabric.Cluster;

namespace Fabric.Remoting;

public sealed partial class AgentCluster
{
    /// <summary>An agent without a seat joins nothing: it has a system to ask members from, and looks for a seat now and then.</summary>
    /// <remarks>Returns when it has one, which a member can leave by its death only.</remarks>
    private async Task BeGuestAsync(CancellationToken cancellationToken)
    {
        await using var system = await StartAsync(seat: null, cancellationToken);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var connected = new ClientConnection(system.System, options.Node, _observations.Guests, time).RunAsync(() => _status.Members, end.Token);
        try
        {
            var renewals = FrozenDictionary<string, long>.Empty;
            while (!system.System.WhenTerminated.IsCompleted)
            {
                try
                {
                    var leases = await store.ReadLeasesAsync(RemotingJson.Prefix, cancellationToken);
                    // The time between two readings is many times a lease's duration.
                    var look = ClusterSnapshot.Of([.. leases.Select(l => new ObservedLease(l,
                        renewals.TryGetValue(l.Name, out var renewal) && renewal == l.Renewal ? LeaseLiveness.Expired : LeaseLiveness.Live))]);
                    renewals = leases.ToFrozenDictionary(l => l.Name, l => l.Renewal, StringComparer.Ordinal);
                    Tell(Seen(new AgentClusterStatus(system.System, null, 0, []), look));
                    if (_plan.Choose(look, options.Node) is var (number, version)
                        && await new HeldSlot(store, number, version, _vacant, options.LeaseDuration, time).WriteAsync(cancellationToken))
                        return;
                }
                catch (JournalException e)
                {
                    _trouble.Met($"member slots can't be read: {e.Message}");
                }
                await Quiet.Delay(options.LookForSeatEvery, time, cancellationToken);
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            await end.CancelAsync();
            await connected;
            Tell(new AgentClusterStatus(null, null, 0, []));
        }
    }
}
