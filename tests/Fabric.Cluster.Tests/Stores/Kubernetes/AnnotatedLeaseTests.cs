using Fabric.Kubernetes;

namespace Fabric.Cluster.Tests;

/// <summary>Leases in objects that others annotate, as they may with any object.</summary>
public sealed class AnnotatedLeaseTests
{
    private const string Name = "node/a";

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(10);

    private readonly StandInCluster _cluster = new();

    [Fact]
    public async Task A_holder_keeps_its_lease_despite_concurrent_annotations()
    {
        var (api, annotations) = (_cluster.Connect(), 0);
        api.Before = async (request, _) =>
        {
            if (request is { Verb: "PATCH", Kind.Plural: "leases" } && annotations-- > 0)
                await AnnotateAsync();
        };
        await using var store = _cluster.Open(api: api);
        var held = new HeldLease(store, Name, Duration, TimeProvider.System, lease => lease.Value.Span.SequenceEqual("own"u8));
        Assert.IsType<LeaseAcquireResult.Held>(await held.PutAsync("own"u8.ToArray(), default));
        annotations = 3;
        Assert.IsType<LeaseAcquireResult.Held>(await held.PutAsync("own"u8.ToArray(), default));
        annotations = int.MaxValue;
        Assert.IsType<LeaseAcquireResult.Unknown>(await held.PutAsync("own"u8.ToArray(), default));
        annotations = 0;
        Assert.IsType<LeaseAcquireResult.Held>(await held.PutAsync("own"u8.ToArray(), default));
    }

    [Fact]
    public async Task An_annotation_renews_nothing()
    {
        await using var store = _cluster.Open();
        Assert.IsType<LeaseOutcome.Done>(await store.PutLeaseAsync(Name, "own"u8.ToArray(), Duration, 0, default));
        var written = Assert.Single(await store.ReadLeasesAsync(Name, default));
        await AnnotateAsync();
        var annotated = Assert.Single(await store.ReadLeasesAsync(Name, default));
        Assert.NotEqual(written.Version, annotated.Version);

        SimulatedLoop.Run(async time =>
        {
            var observer = new LeaseObserver(time);
            observer.Apply(new LeaseChanges(true, [new LeaseChange(Name, written)]));
            await Task.Delay(Duration * 0.9, time);
            observer.Apply(new LeaseChanges(false, [new LeaseChange(Name, annotated)]));
            await Task.Delay(Duration * 0.2, time);
            var seen = Assert.Single(observer.Snapshot());
            Assert.Equal((LeaseLiveness.Expired, annotated.Version), (seen.Liveness, seen.Lease.Version));
        });
    }

    private Task AnnotateAsync() => _cluster.Connect().PatchAsync(LeaseObject.Resource, StandInCluster.Namespace,
        _cluster.State.List(_cluster.State.Find("coordination.k8s.io", "v1", "leases")!, new()).Items[0]["metadata"]!["name"]!.ToString(),
        new ApiPatch.Merge(System.Text.Encoding.UTF8.GetBytes($$$$"""{"metadata": {"annotations": {"example.com/by": "{{{{Guid.NewGuid()}}}}"}}}""")),
        null, default);
}
