using Fabric.Actors;
using Google.Protobuf;

namespace Fabric.Cluster;

/// <summary>Multiplexes a store's watches onto etcd Watch requests (feeds): one for all event streams, and one for each lease watch.</summary>
/// <remarks>
/// A node watches the leader's lease (<c>singleton</c>) or, while it is the leader, the nodes' leases. So it needs two requests, whatever the number
/// of streams and nodes. Used on the store's event loop.
/// </remarks>
internal sealed class EtcdWatches(EtcdClient client, TimeProvider time, EtcdKeys keys)
{
    private readonly EtcdFeed _commits = new(client, time, keys.AllCommitsBegin, keys.AllCommitsEnd, failsOnInterruption: false);
    private readonly List<EtcdFeed> _leases = [];
    private readonly HashSet<Task> _running = [];

    private IEnumerable<EtcdFeed> All => [_commits, .. _leases];

    /// <returns>Null if the feed is already past that revision. The caller must read the stream again.</returns>
    public EtcdWatch? AddCommitWatch(ByteString prefix, long fromRevision) => _commits.Add(prefix, fromRevision);

    public void RemoveCommitWatch(EtcdWatch watch) => _commits.Remove(watch);

    /// <summary>Starts a lease watch. Any interruption ends it with an exception.</summary>
    public EtcdLeaseWatch AddLeaseWatch(ByteString begin, ByteString end, long fromRevision, CancellationToken lifetime)
    {
        var feed = new EtcdFeed(client, time, begin, end, failsOnInterruption: true);
        var watch = feed.Add(begin, fromRevision)!;
        var stop = CancellationTokenSource.CreateLinkedTokenSource(lifetime);
        var running = RunAsync(feed, stop);
        _leases.Add(feed);
        _running.RemoveWhere(t => t.IsCompleted);
        _running.Add(running);
        return new EtcdLeaseWatch(feed, watch, stop, running);
    }

    public void RemoveLeaseWatch(EtcdLeaseWatch watch)
    {
        _leases.Remove(watch.Feed);
        if (!watch.Running.IsCompleted)
            watch.Stop.Cancel();
    }

    public void OnMemberFailed(EtcdEndpoint member)
    {
        foreach (var feed in All)
            feed.OnMemberFailed(member);
    }

    public void InvalidateAll()
    {
        foreach (var feed in All)
            feed.Invalidate();
    }

    public void FailAll(JournalException failure)
    {
        foreach (var feed in All)
            feed.Fail(failure);
    }

    /// <summary>Runs until cancelled, and until all watches of leases have ended.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await RunAsync(_commits, cancellationToken);
        await Task.WhenAll(_running);
    }

    private static async Task RunAsync(EtcdFeed feed, CancellationTokenSource stop)
    {
        using (stop)
            await RunAsync(feed, stop.Token);
    }

    /// <summary>Runs a feed. After an unexpected exception, fails its watches and restarts it.</summary>
    private static async Task RunAsync(EtcdFeed feed, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await feed.RunAsync(cancellationToken);
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                feed.Fail(new JournalException("watch", e.Message, isTransient: true, e));
            }
        }
    }
}
