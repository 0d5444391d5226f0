using Fabric.Actors;
using Fabric.Agent.Base;
using Microsoft.Extensions.Logging;

namespace Fabric.Simulation;

public sealed class WorkQueueTests : ILogger
{
    private readonly SimulatedLoop _loop = new(1) { TimerLateness = TimeSpan.Zero };
    private readonly List<(string Key, double Seconds)> _started = [];
    private readonly List<string> _warnings = [];
    private double _jitter;

    public WorkQueueTests() => Queues = new WorkQueues(_loop.Time, () => _jitter);

    private WorkQueues Queues { get; }

    private WorkQueueStatus Status => Assert.Single(Queues.GetStatus());

    [Fact]
    public void A_key_waits_once_and_is_processed_again_if_it_is_added_meanwhile()
    {
        var queue = Start(_ => WorkResult.Done, seconds: 1, workers: 2);
        Do(() => Array.ForEach(["a", "b", "c", "a", "c"], queue.Add), thenSeconds: 0.5);
        Assert.Equal((3, 0.5), (Status.Depth, Seconds(Status.LongestWait)));

        Do(() => Array.ForEach(["a", "a", "c"], queue.Add), thenSeconds: 10);

        Assert.Equal([("a", 0), ("b", 0), ("c", 1), ("a", 1)], _started);
        Assert.Equal((0, 4, 1 + 1 + 2 + 1.5), (Status.Depth, Status.Completed, Seconds(Status.TotalDelay)));
    }

    [Theory]
    [InlineData(0, new[] { 0d, 1, 3, 7, 11, 15 })]
    [InlineData(1, new[] { 0d, 1.25, 3.75, 8.75, 13.75 })]
    public void A_failing_key_backs_off_with_jitter_however_often_it_is_added_and_delays_no_other(double jitter, double[] attempts)
    {
        _jitter = jitter;
        var queue = Start(key => WorkResult.FailedIf(key == "bad" ? "refused" : null));
        for (var second = 0; second < 16; second++)
            Do(() => Array.ForEach(["bad", "good"], queue.Add), thenSeconds: 1);

        Assert.Equal(attempts, StartsOf("bad"));
        Assert.Equal(Enumerable.Range(0, 16).Select(second => (double)second), StartsOf("good"));
        Assert.Equal((1, 16, "refused", attempts.Length), (Status.Depth, Seconds(Status.LongestWait), Status.Failure, Status.Failures));
    }

    [Theory]
    [InlineData(null, 0.5)]
    [InlineData(7, 7)]
    public void Retry_ends_a_backoff_but_not_the_delay_that_a_server_asked_for(int? retryAfter, double secondAttempt)
    {
        var failure = new WorkFailure("refused") { RetryAfter = retryAfter is { } seconds ? TimeSpan.FromSeconds(seconds) : null };
        var queue = Start(_ => _started.Count == 1 ? WorkResult.Failed(failure) : WorkResult.Done);
        Do(() => queue.Add("a"), thenSeconds: 0.5);

        Do(() => queue.Retry("a"), thenSeconds: 20);

        Assert.Equal([0, secondAttempt], StartsOf("a"));
        Assert.Null(queue.Failure);
    }

    [Fact]
    public void While_a_failure_affects_all_items_one_at_a_time_is_tried_and_it_is_logged_once()
    {
        var isDown = true;
        var queue = Start(key => isDown ? WorkResult.Failed(new WorkFailure($"{key}: no answer") { Cause = "no answer", AffectsAllItems = true }) : default,
            seconds: 0.25, workers: 4);
        Do(() => Enumerable.Range(0, 100).ToList().ForEach(number => queue.Add($"{number}")), thenSeconds: 10);
        Assert.Equal([0, 0, 0, 0, 1.25, 3.5, 7.75], _started.Select(start => start.Seconds));

        Do(() => isDown = false, thenSeconds: 9);

        Assert.Equal((0, 100, null), (Status.Depth, Status.Completed, Status.Failure));
        Assert.Matches("^it fails: [0-3]: no answer$", Assert.Single(_warnings));
    }

    [Fact]
    public void A_failure_is_logged_again_if_its_cause_changes_or_it_returns()
    {
        string?[] outcomes = ["full", "full", "gone", null, "gone", null];
        var queue = Start(_ => WorkResult.FailedIf(outcomes[_started.Count - 1]));

        Do(() => queue.Add("a"), thenSeconds: 20);
        Do(() => queue.Add("a"), thenSeconds: 20);

        Assert.Equal(["it fails: full", "it fails: gone", "it fails: gone"], _warnings);
    }

    [Fact]
    public void Work_that_is_due_later_is_no_backlog_and_the_earliest_request_counts()
    {
        var queue = Start(_ => WorkResult.RequeueAfter(_started.Count == 1 ? TimeSpan.FromSeconds(30) : null));
        Do(() => queue.Add("a"), thenSeconds: 10);
        Assert.Equal((0, TimeSpan.Zero), (Status.Depth, Status.LongestWait));

        Do(() => Array.ForEach([8, 5, 9], seconds => queue.AddAfter("a", TimeSpan.FromSeconds(seconds))), thenSeconds: 60);

        Assert.Equal([0, 15], StartsOf("a"));
    }

    [Fact]
    public void A_node_lags_while_work_that_traffic_depends_on_stays_unfinished()
    {
        var queue = Start(_ => _loop.Now.TotalSeconds < 8 ? WorkResult.ContinueAfter(TimeSpan.FromSeconds(1)) : WorkResult.Done);
        var addedAt = _loop.Time.GetUtcNow();
        Do(() => queue.Add("a"), thenSeconds: 4);
        Assert.Null(Lag());

        Do(() => queue.Add("a"), thenSeconds: 2);
        Assert.Equal(("routes", 0), (Assert.Single(Lag()!.Kinds), Seconds(Lag()!.Since - addedAt)));
        Assert.Null(NodeLag.Of([Status with { Applies = null }], _loop.Time.GetUtcNow()));

        _loop.RunFor(TimeSpan.FromSeconds(3));
        Assert.Null(Lag());

        NodeLag? Lag() => NodeLag.Of(Queues.GetStatus(), _loop.Time.GetUtcNow());
    }

    [Fact]
    public void A_pause_merges_the_requests_that_follow_a_pass()
    {
        var queue = Start(_ => WorkResult.Done with { Pause = TimeSpan.FromSeconds(2) });

        foreach (var wait in (double[])[0.5, 0.5, 10, 1])
            Do(() => queue.Add("a"), wait);

        Assert.Equal([0, 2, 11], StartsOf("a"));
    }

    [Fact]
    public void A_flush_waits_for_a_pass_that_starts_after_it_and_skips_the_pause()
    {
        var queue = Queues.Create(new WorkQueueOptions("test"));
        var flushedAt = new List<double>();
        Do(() => _ = FlushAsync(), thenSeconds: 0);
        Do(() => _ = queue.RunAsync(async token =>
        {
            _started.Add(("pass", Seconds(_loop.Now)));
            await Task.Delay(TimeSpan.FromSeconds(1), _loop.Time, token);
            return WorkResult.Done with { Pause = TimeSpan.FromMinutes(1) };
        }, CancellationToken.None), thenSeconds: 0.5);

        Do(() => _ = FlushAsync(), thenSeconds: 4.5);
        Do(() => _ = FlushAsync(), thenSeconds: 5);

        Assert.Equal([0, 1, 5], StartsOf("pass"));
        Assert.Equal([0, 2, 6], flushedAt);

        async Task FlushAsync()
        {
            await queue.FlushAsync();
            flushedAt.Add(Seconds(_loop.Now));
        }
    }

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _warnings.Add(formatter(state, exception));

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    /// <summary>Each step of the simulation takes a tick, and timers are rounded up to milliseconds.</summary>
    private static double Seconds(TimeSpan time) => Math.Round(time.TotalSeconds, 2);

    private IEnumerable<double> StartsOf(string key) => _started.Where(start => start.Key == key).Select(start => start.Seconds);

    /// <param name="seconds">How long each item takes.</param>
    private WorkQueue<string> Start(Func<string, WorkResult> process, double seconds = 0, int workers = 1)
    {
        var options = new WorkQueueOptions("test") { Problem = "it fails", Applies = "routes", MaxBackoff = TimeSpan.FromSeconds(4), Workers = workers };
        var queue = Queues.Create<string>(options, this);
        _ = _loop.Run(() => queue.RunAsync(async (key, token) =>
        {
            _started.Add((key, Seconds(_loop.Now)));
            await Task.Delay(TimeSpan.FromSeconds(seconds), _loop.Time, token);
            return process(key);
        }, CancellationToken.None));
        _loop.RunFor(TimeSpan.Zero);
        return queue;
    }

    private void Do(Action action, double thenSeconds)
    {
        _ = _loop.Run(() =>
        {
            action();
            return Task.CompletedTask;
        });
        _loop.RunFor(TimeSpan.FromSeconds(thenSeconds));
    }
}
