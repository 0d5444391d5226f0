using Akka.Actor;
using Akka.Persistence;
using Akka.TestKit.Xunit2;
using Fabric.Contracts;
using Fabric.Messages;
using Xunit.Abstractions;
using PersistenceId = Fabric.Messages.PersistenceId;

namespace Fabric.Actors.Tests;

/// <summary>One entity's actor, from the outside: the test's own actor talks to it, while the system runs on its event loop.</summary>
public sealed class EntityActorTests : TestKit, IAsyncLifetime
{
    private static readonly PersistenceId s_tally = Tally.Id("a/1");

    private readonly EventLoop _loop;
    private readonly EntityHost _host;
    private readonly RecordingObserver _observer;

    public EntityActorTests(ITestOutputHelper output)
        : this(Start(), output)
    {
    }

    private EntityActorTests((EventLoop Loop, HostBench Bench) started, ITestOutputHelper output)
        : base(((EntityHost)started.Bench.Host).System, output)
    {
        (_loop, _host, _observer) = (started.Loop, (EntityHost)started.Bench.Host, started.Bench.Observer);
    }

    [Fact]
    public async Task It_answers_each_command_once_its_event_is_in_the_journal()
    {
        var tally = await ActorAsync();

        tally.Tell(new Request(new TallyCommand.Add("x", 2), CorrelationId.None), TestActor);
        tally.Tell(new Request(new TallyCommand.Add("y", 3), CorrelationId.None), TestActor);

        Assert.Equal(2, ExpectTotal());
        Assert.Equal(5, ExpectTotal());
        Assert.Equal(2, (await StatusAsync()).SequenceNr);
    }

    [Fact]
    public async Task It_is_found_by_its_persistence_id()
    {
        await ActorAsync();

        var status = await StatusAsync();

        Assert.Equal("/user/entities/tally:a:1", status.Path);
        Assert.Equal((true, 0, null), (status.IsAlive, status.Restarts, status.StopReason));
    }

    [Fact]
    public async Task A_failed_actor_restarts_under_the_same_path_and_keeps_its_mailbox()
    {
        var tally = await ActorAsync();
        tally.Tell(new Request(new TallyCommand.Add("x"), CorrelationId.None), TestActor);
        tally.Tell(new Request(new TallyCommand.BreakDeciding(), CorrelationId.None), TestActor);
        tally.Tell(new Request(new TallyCommand.Add("y"), CorrelationId.None), TestActor);

        Assert.Equal(1, ExpectTotal());
        Assert.Equal("tally/a/1 failed: broken while deciding", ExpectMsg<AskResult.Unavailable>().Reason);
        Assert.Equal(2, ExpectTotal());
        var status = await StatusAsync();
        Assert.Equal((1, "broken while deciding"), (status.Restarts, status.LastFailure?.Reason));
    }

    [Fact]
    public async Task An_actor_that_fails_too_often_is_stopped_with_the_reason()
    {
        var tally = await ActorAsync();
        Watch(tally);

        for (var i = 0; i < 4; i++)
            tally.Tell(new Request(new TallyCommand.BreakDeciding(), CorrelationId.None), TestActor);

        for (var i = 0; i < 4; i++)
            ExpectMsg<AskResult.Unavailable>();
        ExpectTerminated(tally);
        var status = await StatusAsync();
        Assert.Equal((false, 3, "tally/a/1 failed: broken while deciding"), (status.IsAlive, status.Restarts, status.StopReason));
        Assert.Equal(3, _host.Restarts);
    }

    [Fact]
    public async Task A_message_that_is_not_a_command_is_ignored()
    {
        var tally = await ActorAsync();

        tally.Tell("hello", TestActor);
        tally.Tell(new DeleteMessagesSuccess(3), TestActor);
        tally.Tell(new Request(new TallyCommand.Add("x"), CorrelationId.None), TestActor);

        Assert.Equal(1, ExpectTotal());
        Assert.Empty(_observer.Failures);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _loop.RunAsync(() =>
        {
            _host.Dispose();
            return Sys.WhenTerminated;
        });
        await _loop.DisposeAsync();
    }

    private static (EventLoop, HostBench) Start()
    {
        var loop = new EventLoop("test", static e => Assert.Fail(e.ToString()));
        var bench = loop.RunAsync(() =>
        {
            var bench = new HostBench(TimeProvider.System, new MemoryJournal(), HostBench.MakeEntityHost);
            bench.Start().Activate(s_tally);
            return Task.FromResult(bench);
        }).GetAwaiter().GetResult();
        return (loop, bench);
    }

    /// <summary>Its supervisor makes it when it comes to that, and a selection finds only what is there.</summary>
    private async Task<IActorRef> ActorAsync()
    {
        IActorRef found = ActorRefs.Nobody;
        await AwaitAssertAsync(
            async () => found = await Sys.ActorSelection("/user/entities/tally:a:1").ResolveOne(TimeSpan.FromSeconds(10)), TimeSpan.FromSeconds(30));
        return found;
    }

    private Task<EntityStatus> StatusAsync() => _loop.RunAsync(() => Task.FromResult(_host.Entities().Single()));

    private long ExpectTotal() => ((TallyReply)ExpectMsg<AskResult.Replied>().Reply!).State.Total;
}
