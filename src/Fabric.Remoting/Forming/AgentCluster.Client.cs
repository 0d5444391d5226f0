using System.Collections.Frozen;
using Fabric.Actors;
using Fabric.Cluster;

namespace Fabric.Remoting;

public sealed partial class AgentCluster
{
    /// <summary>An agent without a seat joins nothing: it has a system to ask members from, and looks for a seat now and then.</summary>
    /// <remarks>Returns when it has one, which a member can leave by its death only.</remarks>
    private async Task BeClientAsync(CancellationToken cancellationToken)
    {
        await using var system = await StartAsync(seat: null, cancellationToken);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var connected = new ClientConnection(system.System, options.Node, _observations.Clients, time).RunAsync(Contacts, end.Token);
        try
        {
            var renewals = FrozenDictionary<string, (long Number, long Since)>.Empty;
            while (!system.System.WhenTerminated.IsCompleted)
            {
                try
                {
                    var leases = await store.ReadLeasesAsync(RemotingJson.Prefix, cancellationToken);
                    renewals = leases.ToFrozenDictionary(l => l.Name,
                        l => renewals.TryGetValue(l.Name, out var last) && last.Number == l.Renewal ? last : (l.Renewal, time.GetTimestamp()),
                        StringComparer.Ordinal);
                    var look = ClusterSnapshot.Of([.. leases.Select(l => new ObservedLease(l,
                        time.GetElapsedTime(renewals[l.Name].Since) >= l.Duration ? LeaseLiveness.Expired : LeaseLiveness.Live))]);
                    var status = Seen(new AgentClusterStatus(system.System, null, 0, []), look);
                    Contacts.Update(status.Members);
                    Tell(status);
                    if (_plan.Choose(look, options.Node) is var (number, version)
                        && await new HeldSlot(store, number, version, _vacant, options.LeaseDuration, time).WriteAsync(cancellationToken))
                        return;
                }
                catch (JournalException e)
                {
                    _trouble.Met($"member slots can't be read: {e.Message}");
                }
                // Without the address of any member, this agent would be cut off until the next reading.
                await Quiet.Delay(Contacts.Current is null ? options.LeaseDuration : options.LookForSeatEvery, time, cancellationToken);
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
