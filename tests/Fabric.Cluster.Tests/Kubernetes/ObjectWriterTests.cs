using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Lab;
using ObjectKey = Fabric.Kubernetes.ObjectKey;

namespace Fabric.Cluster.Tests;

public sealed class ObjectWriterTests
{
    [Fact]
    public void Only_the_latest_of_the_waiting_writes_is_sent() => Play(async world =>
    {
        world.Pass(world.Write("a", "first"), world.Write("b", "first"));
        world.Pass(world.Write("a", "second"));
        await world.WaitAsync(1);
        Assert.Equal(["a second"], world.Sent);
    });

    [Fact]
    public void An_accepted_write_is_repeated_only_for_another_version_or_content() => Play(async world =>
    {
        foreach (var (content, version) in ((string, string)[])[("x", "1"), ("x", "1"), ("x", "2"), ("y", "2"), ("y", "2")])
        {
            world.Pass(world.Write("a", content) with { Version = version });
            await world.WaitAsync(60);
        }
        Assert.Equal(["a x", "a x", "a y"], world.Sent);
    });

    [Fact]
    public void An_object_that_was_deleted_between_two_passes_is_created_again() => Play(async world =>
    {
        var create = world.Write("a", "create") with { Version = null };
        world.Pass(create);
        await world.WaitAsync(1);
        world.Writer.OnDeleted(NetworkObject.Resource, create.Object);
        world.Pass(create);
        await world.WaitAsync(1);
        Assert.Equal(2, world.Sent.Count);
    });

    [Theory]
    [InlineData(ApiFault.Conflict)]
    [InlineData(ApiFault.NotFound)]
    public void A_conflict_is_reported_only_if_the_watch_delivers_no_newer_version(ApiFault fault) => Play(async world =>
    {
        world.Fault = name => new KubernetesException($"PATCH {name}", fault, "refused", hadNoEffect: true);
        world.Pass(world.Write("a", "x"));
        await world.WaitAsync(1);
        world.Pass(world.Write("a", "x") with { Version = "2" });
        await world.WaitAsync(1);
        Assert.Equal((2, 0), (world.Sent.Count, world.Lines.Count));
        await world.WaitAsync(60);
        Assert.Equal(["it can't be written: PATCH a: refused"], world.Lines);
    });

    [Fact]
    public void A_missing_permission_is_logged_once_for_all_objects() => Play(async world =>
    {
        world.Fault = name => new KubernetesException($"PATCH {name}", ApiFault.Forbidden, $"\"{name}\" is forbidden", hadNoEffect: true);
        world.Pass([.. Enumerable.Range(0, 50).Select(i => world.Write($"o{i}", "x"))]);
        await world.WaitAsync(300);
        Assert.Single(world.Lines);
        world.Fault = null;
        await world.WaitAsync(31);
        Assert.Equal(0, world.Status.Depth);
    });

    [Theory]
    [InlineData(ApiFault.Internal)]
    [InlineData(ApiFault.Timeout)]
    public void Objects_whose_webhook_is_broken_hold_up_no_others(ApiFault fault) => Play(async world =>
    {
        world.Fault = name => name == "good" ? null : new KubernetesException($"PATCH {name}", fault, "failed calling webhook", hadNoEffect: false);
        ObjectWrite[] failing = [.. Enumerable.Range(0, 50).Select(i => world.Write($"o{i}", "x"))];
        world.Pass(failing);
        await world.WaitAsync(100);

        world.Pass([.. failing, world.Write("good", "x")]);
        await world.WaitAsync(1);

        Assert.Equal((1, "it can't be written"), (world.Status.Completed, world.Status.Problem));
        Assert.Single(world.Lines);
    });

    [Fact]
    public void Retry_after_holds_back_all_objects() => Play(async world =>
    {
        world.Fault = name => new KubernetesException($"PATCH {name}", ApiFault.TooManyRequests, "busy", hadNoEffect: true, TimeSpan.FromSeconds(20));
        world.Pass([.. Enumerable.Range(0, 50).Select(i => world.Write($"o{i}", "x"))]);
        await world.WaitAsync(1);
        world.Fault = null;
        await world.WaitAsync(18);
        Assert.Equal(ObjectWriter.Workers, world.Sent.Count);
        await world.WaitAsync(2);
        Assert.Equal(50, world.Status.Completed);
    });

    [Fact]
    public void A_delayed_write_is_no_backlog_and_is_dropped_if_it_is_no_longer_needed() => Play(async world =>
    {
        var delay = TimeSpan.FromSeconds(5);
        world.Pass(world.Write("a", "x") with { Delay = delay }, world.Write("b", "x") with { Delay = delay }, world.Write("c", "x") with { Delay = delay });
        await world.WaitAsync(4);
        Assert.Equal(0, world.Status.Depth);
        world.Pass(world.Write("a", "x") with { Delay = delay }, world.Write("b", "y") with { Delay = delay });
        await world.WaitAsync(2);
        Assert.Equal(["a x"], world.Sent);
        await world.WaitAsync(4);
        Assert.Equal(["a x", "b y"], world.Sent);
    });

    [Theory]
    [InlineData(1_000)]
    [InlineData(10_000)]
    public void A_burst_takes_one_request_for_each_object_however_often_it_is_planned(int count) => Play(async world =>
    {
        ObjectWrite[] writes = [.. Enumerable.Range(0, count).Select(i => world.Write($"o{i}", "x"))];
        for (var second = 0; second <= count * World.Latency.TotalSeconds / ObjectWriter.Workers; second++)
        {
            world.Pass(writes);
            await world.WaitAsync(1);
        }
        Assert.Equal((count, 0), (world.Sent.Count, world.Status.Depth));
    });

    [Fact]
    public void Echoes_share_passes_during_a_backlog_but_other_changes_and_the_last_echo_do_not_wait() => SimulatedLoop.Run(async time =>
    {
        var (api, queues, log) = (new SimulatedKubernetesApi(ApiState.Start(time)), new WorkQueues(time), new CallbackLogger(_ => { }));
        var (writer, passes) = (new ObjectWriter(api, queues, "test", "it can't be written", log), new ChangeSignal());
        var informer = new Informer<NodeObject, NodeObject>(api, NodeObject.Resource, ObjectQuery.All, node => node, time, log);
        for (var i = 0; i < 1_000; i++)
            Put($"n{i}");
        api.Before = (request, token) => Task.Delay(TimeSpan.FromMilliseconds(request.Verb == "PATCH" ? 80 : 0), time, token);

        await TaskGroup.RunAsync(
            token => [informer.RunAsync(token), writer.RunAsync(token), writer.ForwardChangesAsync(informer, passes, token), TestAsync()], default);

        void Put(string name) => api.State.LoadText($$$"""{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "{{{name}}}"}}""");

        async Task TestAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(1), time);
            foreach (var node in informer.Objects.Values)
                writer.Set(ObjectWrite.Finalizer(NodeObject.Resource, node, "example.com/test", isSet: true));
            Assert.Equal(0, await CountPassesAsync(() => Task.Delay(TimeSpan.FromSeconds(1), time)));

            Put("other");
            Assert.Equal(1, await CountPassesAsync(() => Task.CompletedTask));

            Assert.InRange(await CountPassesAsync(() => informer.Changed.UntilAsync(
                () => informer.Objects.Values.Count(node => node.Metadata.Finalizers is null) == 1, default)), 4, 5 + 2 * ObjectWriter.Workers);
            Assert.Equal(0, await CountPassesAsync(() => Task.Delay(TimeSpan.FromSeconds(10), time)));
        }

        async Task<long> CountPassesAsync(Func<Task> wait)
        {
            var before = passes.Count;
            await wait();
            await Task.Delay(TimeSpan.FromMilliseconds(1), time);
            return passes.Count - before;
        }
    }, TimeSpan.FromHours(1));

    private static void Play(Func<World, Task> test) => SimulatedLoop.Run(async time =>
    {
        var world = new World(time);
        await TaskGroup.RunAsync(token => [world.Writer.RunAsync(token), test(world)], CancellationToken.None);
    }, TimeSpan.FromHours(1));

    private sealed class World
    {
        private readonly WorkQueues _queues;

        public World(SimulatedTime time)
        {
            _queues = new WorkQueues(time);
            Writer = new ObjectWriter(new SimulatedKubernetesApi(ApiState.Start(time)), _queues, "test", "it can't be written", new CallbackLogger(Lines.Add));
        }

        public static TimeSpan Latency => TimeSpan.FromMilliseconds(10);

        public ObjectWriter Writer { get; }

        public List<string> Sent { get; } = [];

        public List<string> Lines { get; } = [];

        public Func<string, KubernetesException?>? Fault { get; set; }

        public WorkQueueStatus Status => _queues.GetStatus().Single();

        public Task WaitAsync(int seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), _queues.Time);

        public void Pass(params ObjectWrite[] writes)
        {
            Array.ForEach(writes, Writer.Set);
            Writer.Prune();
        }

        public ObjectWrite Write(string name, string content) => new(NetworkObject.Resource.Kind, new ObjectKey(null, name), "1", content, async (_, token) =>
        {
            Sent.Add($"{name} {content}");
            await Task.Delay(Latency, _queues.Time, token);
            if (Fault?.Invoke(name) is { } fault)
                throw fault;
        });
    }
}
