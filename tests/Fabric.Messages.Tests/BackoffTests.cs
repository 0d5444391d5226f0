namespace Fabric.Messages.Tests;

public sealed class BackoffTests
{
    private readonly Backoff _backoff = new(TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(300));

    [Fact]
    public void The_delay_doubles_up_to_the_maximum_and_starts_again_after_a_reset()
    {
        Assert.Equal([50, 100, 200, 300, 300], Enumerable.Range(0, 5).Select(_ => _backoff.Next().TotalMilliseconds));
        Assert.Equal(50, _backoff.Reset().TotalMilliseconds);
        Assert.Equal(50, _backoff.Next().TotalMilliseconds);
    }

    [Fact]
    public void A_requested_delay_is_capped_and_not_counted()
    {
        Assert.Equal(70, _backoff.Next(TimeSpan.FromMilliseconds(70)).TotalMilliseconds);
        Assert.Equal(300, _backoff.Next(TimeSpan.FromHours(1)).TotalMilliseconds);
        Assert.Equal(50, _backoff.Next().TotalMilliseconds);
    }

    [Theory]
    [InlineData(64)]
    [InlineData(int.MaxValue)]
    public void Many_failures_do_not_overflow(int failures) => Assert.Equal(300, _backoff.Delay(failures).TotalMilliseconds);
}
