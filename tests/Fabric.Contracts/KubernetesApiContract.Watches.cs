using Fabric.Kubernetes;

namespace Fabric.Contracts;

public abstract partial class KubernetesApiContract
{
    [SkippableFact]
    public async Task A_watch_returns_changes_since_its_version_and_then_live_changes()
    {
        await Widget("a");
        var from = (await List(Here, 0)).ResourceVersion;
        await Merge("a", """{"spec":{"size":4}}""");
        using var patience = new CancellationTokenSource(Patience);
        await using var watch = Watch(Here, from, patience.Token);
        Assert.Equal("changed a 4", await Next(watch));
        await Widget("b", 5);
        Assert.Equal("new b 5", await Next(watch));
        await Api.DeleteAsync(WidgetObject.Resource, Namespace, "a", null, default);
        Assert.Equal("deleted a 4", await Next(watch));
    }

    [SkippableFact]
    public async Task A_watch_resumes_from_its_last_version_even_that_of_a_deletion()
    {
        var from = (await List(Here, 0)).ResourceVersion;
        await Widget("a");
        await Api.DeleteAsync(WidgetObject.Resource, Namespace, "a", null, default);
        await Widget("b");
        using var patience = new CancellationTokenSource(Patience);
        string version;
        await using (var watch = Watch(Here, from, patience.Token))
        {
            Assert.Equal("new a 3", await Next(watch));
            Assert.True(await watch.MoveNextAsync());
            version = Assert.IsType<WatchEvent<WidgetObject>.Deleted>(watch.Current).Object.Metadata.ResourceVersion!;
        }
        await using var resumed = Watch(Here, version, patience.Token);
        Assert.Equal("new b 3", await Next(resumed));
    }

    [SkippableFact]
    public async Task A_watch_omits_other_kinds_but_shares_their_resource_version_counter()
    {
        var map = await ConfigMap("a", "1");
        using var patience = new CancellationTokenSource(Patience);
        await using var watch = Watch(Here, map.Metadata.ResourceVersion!, patience.Token);
        await Api.ReplaceAsync(ConfigMapObject.Resource, MapOf(map.Metadata, "2"), null, default);
        await Widget("a");
        Assert.Equal("new a 3", await Next(watch));
    }

    [SkippableFact]
    public async Task An_object_that_leaves_the_selector_is_deleted_for_the_watch_and_one_that_enters_is_new()
    {
        var a = await Widget("a", labels: Labels("tier", "x"));
        using var patience = new CancellationTokenSource(Patience);
        await using var watch = Watch(Here with { LabelSelector = "tier=x" }, a.Metadata.ResourceVersion!, patience.Token);
        var left = await Put(a with { Metadata = a.Metadata with { Labels = Labels("tier", "y") } });
        Assert.True(await watch.MoveNextAsync());
        // It comes as it was when it still matched, at the version of the change.
        var gone = Assert.IsType<WatchEvent<WidgetObject>.Deleted>(watch.Current).Object.Metadata;
        Assert.Equal(("x", left.Metadata.ResourceVersion), (gone.Labels!["tier"], gone.ResourceVersion));
        await Put(left with { Metadata = left.Metadata with { Labels = Labels("tier", "x") } });
        Assert.Equal("new a 3", await Next(watch));
    }

    [SkippableFact]
    public async Task A_watch_of_one_name_is_silent_about_others()
    {
        var from = (await List(Here, 0)).ResourceVersion;
        using var patience = new CancellationTokenSource(Patience);
        await using var watch = Watch(Here with { FieldSelector = "metadata.name=b" }, from, patience.Token);
        await Widget("a");
        await Widget("b");
        Assert.Equal("new b 3", await Next(watch));
    }

    [SkippableFact]
    public async Task A_write_that_changes_nothing_causes_no_watch_event()
    {
        var a = await Widget("a");
        using var patience = new CancellationTokenSource(Patience);
        await using var watch = Watch(Here, a.Metadata.ResourceVersion!, patience.Token);
        await Put(a);
        await Widget("b");
        Assert.Equal("new b 3", await Next(watch));
    }

    [SkippableFact]
    public async Task A_watch_from_a_version_that_is_no_longer_there_is_expired()
    {
        await Widget("a");
        await Merge("a", """{"spec":{"size":4}}""");
        await CompactAsync();
        using var patience = new CancellationTokenSource(Patience);
        // 1 is older than the CRD itself: also a server whose cache outlives the storage's compaction knows nothing of it.
        ApiFault fault;
        do
        {
            await using var watch = Watch(Here, "1", patience.Token);
            fault = (await Assert.ThrowsAsync<KubernetesException>(async () => await watch.MoveNextAsync())).Fault;
        }
        // kube-apiserver 1.34 puts watches off while it fills its cache, and the client waits as long as it is told.
        while (fault == ApiFault.TooManyRequests);
        Assert.Equal(ApiFault.Expired, fault);
    }

    [SkippableFact]
    public async Task A_watch_ends_when_it_is_cancelled()
    {
        var from = (await List(Here, 0)).ResourceVersion;
        using var end = new CancellationTokenSource();
        await using var watch = Watch(Here, from, end.Token);
        var next = watch.MoveNextAsync().AsTask();
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
    }

    [SkippableFact]
    public virtual async Task A_bookmark_says_how_far_a_silent_watch_is()
    {
        var from = (await List(Here, 0)).ResourceVersion;
        var map = await ConfigMap("a", "1");
        // kube-apiserver sends a bookmark once a minute.
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1) + Patience);
        await using var watch = Api.WatchAsync(WidgetObject.Resource, Here, from, onAccepted: null, patience.Token).GetAsyncEnumerator(patience.Token);
        var next = watch.MoveNextAsync();
        await ProvokeBookmarksAsync();
        Assert.True(await next);
        var version = Assert.IsType<WatchEvent<WidgetObject>.Bookmark>(watch.Current).ResourceVersion;
        Assert.True(long.Parse(version) >= long.Parse(map.Metadata.ResourceVersion!));
    }

    [SkippableFact]
    public async Task A_silent_watch_reports_that_it_was_accepted()
    {
        var from = (await List(Here, 0)).ResourceVersion;
        var accepted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var end = new CancellationTokenSource();
        var firstChange = Api.WatchAsync(WidgetObject.Resource, Here, from, accepted.SetResult, end.Token)
            .AnyAsync(e => e is not WatchEvent<WidgetObject>.Bookmark, end.Token).AsTask();
        await accepted.Task.WaitAsync(Patience);
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => firstChange);
    }

    /// <summary>Without bookmarks, which come when the server likes.</summary>
    private IAsyncEnumerator<WatchEvent<WidgetObject>> Watch(ObjectQuery query, string from, CancellationToken cancellationToken) =>
        Api.WatchAsync(WidgetObject.Resource, query, from, onAccepted: null, cancellationToken).Where(e => e is not WatchEvent<WidgetObject>.Bookmark)
            .GetAsyncEnumerator(cancellationToken);

    private static async Task<string> Next(IAsyncEnumerator<WatchEvent<WidgetObject>> watch) => (await watch.MoveNextAsync() ? watch.Current : null) switch
    {
        WatchEvent<WidgetObject>.Upserted put => $"{(put.IsNew ? "new" : "changed")} {put.Object.Metadata.Name} {put.Object.Spec!.Size}",
        WatchEvent<WidgetObject>.Deleted gone => $"deleted {gone.Object.Metadata.Name} {gone.Object.Spec!.Size}",
        _ => "the watch ended",
    };
}
