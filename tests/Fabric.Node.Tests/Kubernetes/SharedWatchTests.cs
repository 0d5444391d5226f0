using Fabric.Cluster.Tests;
using Fabric.Kubernetes;

namespace Fabric.Node.Tests.Kubernetes;

public sealed class SharedWatchTests
{
    private static readonly ObjectQuery s_withoutLabel = new(LabelSelector: "!special");

    [Fact]
    public void Informers_that_start_together_share_one_list_and_one_watch() => Run(async rig =>
    {
        rig.Put("a");
        var (all, some) = (rig.Start(), rig.Start(keeps: name => name == "b"));
        await rig.SettleAsync();
        rig.Put("b");
        await rig.SettleAsync();

        Assert.Equal(("a b", "b"), (all.Names, some.Names));
        Assert.Equal((1, 1), (rig.Count("LIST"), rig.Count("WATCH")));
    });

    [Fact]
    public void A_late_informer_gets_all_objects_and_the_others_only_what_has_changed() => Run(async rig =>
    {
        rig.Put("a");
        rig.Put("b");
        var early = rig.Start();
        await rig.SettleAsync();
        early.Reported.Clear();

        var late = rig.Start();
        await rig.Api.Api.DeleteAsync(ServiceObject.Resource, "default", "b", null, default);
        await rig.SettleAsync();

        Assert.Equal(("a", "a", true), (early.Names, late.Names, late.Informer.HasSynced));
        Assert.Equal(["b"], early.Reported);
    });

    [Fact]
    public void The_watch_goes_on_without_a_list_when_its_first_informer_stops_and_ends_with_the_last() => Run(async rig =>
    {
        var (first, second) = (rig.Start(), rig.Start());
        await rig.SettleAsync();
        await first.StopAsync();
        rig.Put("a");
        await rig.SettleAsync();
        Assert.Equal(("", "a", 1), (first.Names, second.Names, rig.Count("LIST")));

        await second.StopAsync();
        rig.Api.Requests.Clear();
        await Task.Delay(TimeSpan.FromMinutes(9), rig.Time);
        Assert.Empty(rig.Api.Requests);
    });

    [Fact]
    public void A_selector_applies_only_while_every_informer_has_it() => Run(async rig =>
    {
        rig.Put("a");
        rig.Put("b", labels: "special: x");
        var narrow = rig.Start(query: s_withoutLabel);
        await rig.SettleAsync();
        Assert.Equal("a", narrow.Names);

        var wide = rig.Start();
        await rig.SettleAsync();
        Assert.Equal("a b", wide.Names);

        await wide.StopAsync();
        await rig.SettleAsync();
        Assert.Equal("a", narrow.Names);
    });

    [Fact]
    public void While_the_API_fails_informers_keep_their_objects_and_a_late_one_has_not_synced() => Run(async rig =>
    {
        rig.Put("a");
        var early = rig.Start();
        await rig.SettleAsync();

        for (var i = 0; i < 100; i++)
            rig.Api.Faults.Enqueue(ApiFault.Forbidden);
        var late = rig.Start();
        await rig.SettleAsync();
        Assert.Equal(("a", true, ApiFault.Forbidden), (early.Names, early.Informer.HasSynced, early.Informer.Fault?.Fault));
        Assert.Equal(("", false, ApiFault.Forbidden), (late.Names, late.Informer.HasSynced, late.Informer.Fault?.Fault));

        rig.Api.Faults.Clear();
        await Task.Delay(TimeSpan.FromMinutes(1), rig.Time);
        Assert.Equal(("a", null, null), (late.Names, late.Informer.Fault, early.Informer.Fault));
    });

    private static void Run(Func<Rig, Task> test) => SimulatedLoop.Run(async time =>
    {
        var rig = new Rig(time);
        await test(rig);
        foreach (var follower in rig.Followers)
            await follower.StopAsync();
    });

    private sealed class Rig
    {
        private readonly SharedWatch<ServiceObject> _watch;

        public Rig(TimeProvider time)
        {
            (Time, Api) = (time, new ObservedApi(time));
            _watch = new ServiceWatches(Api.Api, time, Api.Log<ServiceWatches>()).Services;
        }

        public TimeProvider Time { get; }

        public ObservedApi Api { get; }

        public List<Follower> Followers { get; } = [];

        public void Put(string name, string labels = "") => Api.Api.State.LoadText(
            $$"""{apiVersion: v1, kind: Service, metadata: {name: {{name}}, namespace: default, labels: { {{labels}} } }, spec: {ports: [{port: 80}]} }""");

        public int Count(string verb) => Api.Requests.Count(request => request.StartsWith(verb, StringComparison.Ordinal));

        public Task SettleAsync() => Task.Delay(TimeSpan.FromSeconds(5), Time);

        public Follower Start(Func<string, bool>? keeps = null, ObjectQuery? query = null)
        {
            Followers.Add(new Follower(_watch, keeps ?? (_ => true), query ?? ObjectQuery.All));
            return Followers[^1];
        }
    }

    private sealed class Follower
    {
        private readonly Action _cancel;
        private readonly Task _running;

        public Follower(SharedWatch<ServiceObject> watch, Func<string, bool> keeps, ObjectQuery query)
        {
            Informer = new(watch, service => keeps(service.Metadata.Name!) ? service.Metadata.Name : null)
            {
                Query = query, OnChanged = (key, _) => Reported.Add(key.Name),
            };
            var ending = new CancellationTokenSource();
            (_cancel, _running) = (ending.Cancel, Informer.RunAsync(ending.Token));
        }

        public SharedInformer<ServiceObject, string> Informer { get; }

        public List<string> Reported { get; } = [];

        public string Names => string.Join(' ', Informer.Objects.Values);

        public Task StopAsync()
        {
            _cancel();
            return Assert.ThrowsAnyAsync<OperationCanceledException>(() => _running);
        }
    }
}
