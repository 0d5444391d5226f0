using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Cluster.Tests;

/// <summary>A running node's lease after etcd was restored.</summary>
public sealed class RestoredLeaseTests
{
    [Theory]
    [InlineData(null)]
    [InlineData("own")]
    [InlineData("reinstalled")]
    public async Task A_node_replaces_the_lease_that_the_backup_had(string? earlierUid)
    {
        var cluster = new StandInCluster();
        await using var store = cluster.Open();
        using var end = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        if (earlierUid is not null)
        {
            var earlier = Lease(earlierUid);
            await earlier.AcquireAsync(end.Token);
            await earlier.RecordShutdownAsync(NodeLeaseState.Stopped);
        }
        var restore = cluster.State.Backup();
        var lease = Lease("own");
        var record = await lease.AcquireAsync(end.Token);
        restore();

        Assert.IsType<LeaseRenewalResult.Stopped>(await lease.RunAsync(end.Token));
        Assert.Equal(record.Encode(), Assert.Single(await store.ReadLeasesAsync("", default)).Value.ToArray());

        NodeLease Lease(string uid) =>
            new(store, new NodeIdentity(new NodeName("a"), uid, 0, [IpAddress.Parse("192.0.2.1")], [IpAddress.Parse("192.0.2.1")], "0.1.0", 1),
                TimeSpan.FromSeconds(10), TimeProvider.System, NullLogger.Instance) { Renewed = end.Cancel };
    }
}
