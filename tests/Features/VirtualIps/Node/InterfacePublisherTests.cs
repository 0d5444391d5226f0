using Fabric.Cluster.Tests;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests.Addresses;

[Trait("Feature", "load-balancer")]
public sealed class InterfacePublisherTests
{
    [Fact]
    public void A_lost_link_is_published_and_a_short_flap_is_not() => SimulatedLoop.Run(async time =>
    {
        var (hasLink, published) = (true, new List<bool>());
        var publisher = new InterfacePublisher(
            () => [new NodeInterface("eth1", hasLink, [], [])], all => published.Add(all[0].HasLink), time, NullLogger<InterfacePublisher>.Instance);
        using var life = new CancellationTokenSource();
        publisher.PublishNow();
        var running = publisher.RunAsync(life.Token);

        await SetLinkAsync(false, seconds: 1);
        await SetLinkAsync(true, seconds: 10);
        Assert.Equal([true], published);
        await SetLinkAsync(false, seconds: 3);
        Assert.Equal([true, false], published);

        life.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        Task SetLinkAsync(bool isUp, int seconds)
        {
            hasLink = isUp;
            publisher.Wake();
            return Task.Delay(TimeSpan.FromSeconds(seconds), time);
        }
    });
}
