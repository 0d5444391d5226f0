using Fabric.Cluster.Tests;
using Fabric.Datapath.Reconcile;

namespace Fabric.Node.Tests;

public sealed class LinkBatcherTests
{
    [Theory]
    [InlineData(3, 10, 1, 34)]
    [InlineData(3, 100, 4, 84)]
    [InlineData(20, 10, 10, 4)]
    public void A_batch_ends_when_the_requests_pause_or_after_a_limit(int gapMilliseconds, int requests, int batches, int maxWaitMilliseconds) =>
        SimulatedLoop.Run(async time =>
        {
            var (links, waits) = (new LinkBatcher(time, () => false), new List<Task<(TimeSpan Joined, TimeSpan Released)>>());
            for (var i = 0; i < requests; i++)
            {
                waits.Add(JoinAsync());
                await Task.Delay(TimeSpan.FromMilliseconds(gapMilliseconds), time);
            }

            var times = await Task.WhenAll(waits);

            Assert.Equal(batches, times.DistinctBy(wait => wait.Released).Count());
            Assert.InRange(times.Max(wait => wait.Released - wait.Joined).TotalMilliseconds, 4, maxWaitMilliseconds);

            async Task<(TimeSpan, TimeSpan)> JoinAsync()
            {
                var joined = time.Elapsed;
                await links.JoinAsync();
                return (joined, time.Elapsed);
            }
        }, TimeSpan.FromMinutes(1));
}
