using Fabric.Actors;
using Fabric.Cluster.Tests;
using Fabric.Diagnosis;
using Fabric.Diagnosis.Agent;

namespace Fabric.Node.Tests;

[Trait("Feature", "diagnosis")]
public sealed class LagMonitorTests
{
    [Theory]
    [InlineData(4, new string[0])]
    [InlineData(20, new[] { "routes 0-", "routes 0-21" })]
    public void A_lag_is_recorded_from_the_change_until_it_is_applied(int seconds, string[] expected) => SimulatedLoop.Run(async time =>
    {
        var (queues, records, start) = (new WorkQueues(time), new List<LagRecord>(), time.GetUtcNow());
        using var ending = new CancellationTokenSource();
        var queue = queues.Create(new("routes") { Applies = "routes" });
        var running = Task.WhenAll(queue.RunAsync(ApplyAsync, ending.Token), new LagMonitor(queues, records.Add).RunAsync(ending.Token));

        await Task.Delay(TimeSpan.FromMinutes(1), time);

        Assert.Equal(expected, records.Select(lag => $"{Assert.Single(lag.Kinds)} {SecondsAt(lag.From)}-{SecondsAt(lag.To)}"));
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        async ValueTask<WorkResult> ApplyAsync(CancellationToken cancellationToken)
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds + 0.75), time, cancellationToken);
            return WorkResult.Done;
        }

        // The monitor's checks are half a second off.
        double? SecondsAt(DateTimeOffset? moment) => (moment - start)?.TotalSeconds is { } elapsed ? Math.Floor(elapsed + 0.25) : null;
    });
}
