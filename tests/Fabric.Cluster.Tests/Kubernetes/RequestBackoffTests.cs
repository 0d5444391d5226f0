using Fabric.Kubernetes;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Cluster.Tests;

/// <summary>Which requests reach a failing server when their callers retry ten times a second.</summary>
public sealed class RequestBackoffTests
{
    private static readonly KubernetesException Unavailable = new("GET", ApiFault.Unavailable, "no upstream", hadNoEffect: false);

    private readonly FakeTimeProvider _time = new();
    private readonly ApiCall[] _calls = [.. Enumerable.Range(0, 30).Select(i => new ApiCall(HttpMethod.Get, $"/kind-{i}"))];

    [Theory]
    [InlineData(0, 24)]
    [InlineData(1, 12)]
    public void An_outage_leaves_one_request_every_few_seconds(double jitter, int perMinute)
    {
        var backoff = new RequestBackoff(_time, () => jitter);
        Retry(backoff, seconds: 10, _ => Unavailable);

        Assert.Equal(perMinute, Retry(backoff, seconds: 60, _ => Unavailable));
        var held = Assert.Throws<KubernetesException>(() => backoff.Admit(_calls[0]));
        Assert.Equal((ApiFault.Unavailable, "no upstream", true), (held.Fault, held.Reason, held.HadNoEffect));
    }

    [Fact]
    public void One_success_ends_the_backoff_although_the_first_caller_keeps_failing()
    {
        var backoff = new RequestBackoff(_time, () => 1);
        Retry(backoff, seconds: 30, _ => Unavailable);
        Retry(backoff, seconds: 6, call => call == _calls[0] ? Unavailable : null);

        Assert.All(_calls, call => Assert.Equal(TimeSpan.Zero, backoff.Admit(call)));
    }

    [Fact]
    public void A_request_that_keeps_failing_holds_back_no_other()
    {
        var backoff = new RequestBackoff(_time, () => 0);
        for (var i = 0; i < 20; i++)
            backoff.Record(_calls[0], Unavailable);

        Assert.Throws<KubernetesException>(() => backoff.Admit(_calls[0]));
        Assert.Equal(TimeSpan.Zero, backoff.Admit(_calls[1]));
    }

    /// <returns>The number of requests that were sent.</returns>
    private int Retry(RequestBackoff backoff, int seconds, Func<ApiCall, KubernetesException?> outcome)
    {
        var sent = 0;
        for (var tick = 0; tick < seconds * 10; tick++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(100));
            foreach (var call in _calls.Where(call => Record.Exception(() => backoff.Admit(call)) is null))
            {
                sent++;
                backoff.Record(call, outcome(call));
            }
        }
        return sent;
    }
}
