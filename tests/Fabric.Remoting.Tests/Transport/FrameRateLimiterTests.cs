using Microsoft.Extensions.Time.Testing;

namespace Fabric.Remoting.Tests;

public sealed class FrameRateLimiterTests
{
    [Fact]
    public void Frames_beyond_the_burst_are_delayed_to_match_the_rate()
    {
        var time = new FakeTimeProvider();
        var rate = new FrameRateLimiter(10, time);

        Assert.All(Enumerable.Range(0, 10), _ => Assert.Equal(TimeSpan.Zero, rate.Take()));
        Assert.Equal(TimeSpan.FromSeconds(0.1), rate.Take());
        Assert.Equal(TimeSpan.FromSeconds(0.2), rate.Take());

        time.Advance(TimeSpan.FromSeconds(0.3));
        Assert.Equal(TimeSpan.Zero, rate.Take());
        time.Advance(TimeSpan.FromHours(1));
        Assert.All(Enumerable.Range(0, 10), _ => Assert.Equal(TimeSpan.Zero, rate.Take()));
        Assert.NotEqual(TimeSpan.Zero, rate.Take());
    }
}
