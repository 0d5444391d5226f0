using System.Collections.Immutable;
using Fabric.Cluster.Tests;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

[Trait("Feature", "policies")]
public sealed class PeerPublisherTests
{
    [Fact]
    public void The_Service_sets_of_an_agent_of_the_last_release_do_not_keep_it_from_its_other_sets() => SimulatedLoop.Run(async time =>
    {
        const string Web = "pods app=web in namespace default";
        string[] sets = [Web, "services with endpoints outside", "addresses of services", "endpoints of 0.0.0.0/0", "endpoints of 10.96.0.1/32 tcp/443"];
        var (followed, served) = (new List<string>(), new List<string>());
        var publisher = new PeerPublisher(_ => [], selectors => followed.AddRange(selectors.Select(selector => $"{selector}")), time);
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(1), time);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => publisher.ServeAsync(sets.ToImmutableSortedDictionary(set => set, _ => (string?)null),
            lines =>
            {
                served.AddRange(lines.Select(line => line.Set));
                return Task.CompletedTask;
            }, stop.Token));

        Assert.Equal([Web], followed.Distinct());
        Assert.Equal([Web], served);
    });

    [Fact]
    public void Other_work_runs_between_two_large_subscriptions() => SimulatedLoop.Run(async time =>
    {
        const int Subscribers = 10;
        var (subscribed, served) = (0, 0);
        var publisher = new PeerPublisher(_ => [], _ => subscribed++, time);
        var sets = Enumerable.Range(0, 1000).ToImmutableSortedDictionary(n => $"pods app=a{n} in namespace default", _ => (string?)null);
        using var stop = new CancellationTokenSource();
        var streams = Task.WhenAll(Enumerable.Range(0, Subscribers).Select(_ => publisher.ServeAsync(sets, lines =>
        {
            served += lines.Count == sets.Count ? 1 : 0;
            return Task.CompletedTask;
        }, stop.Token)));

        var steps = 0;
        for (var turn = 0; turn < 10 * Subscribers; turn++)
        {
            Assert.InRange(subscribed + served - steps, 0, 1);
            steps = subscribed + served;
            await Task.Yield();
        }

        Assert.Equal(Subscribers, served);
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => streams);
    });
}
