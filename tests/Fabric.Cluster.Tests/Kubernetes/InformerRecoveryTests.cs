using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Cluster.Tests;

/// <summary>An informer drops an object only when a consistent read lacks it, and recovers without a restart.</summary>
public sealed class InformerRecoveryTests
{
    private static readonly string Definition = Path.Combine(AppContext.BaseDirectory, "crds", "nodenetworks.yaml");

    private SimulatedKubernetesApi _api = null!;
    private Informer<NodeNetworkObject, string> _informer = null!;

    [Fact]
    public void After_a_restore_it_has_the_restored_objects_although_new_writes_have_passed_its_version() => Play(async wait =>
    {
        var restore = _api.State.Backup();
        await CreateAsync("lost");
        await wait(5);
        restore();
        await CreateAsync("b");
        await CreateAsync("c");
        await wait(5);
        Assert.Equal(["a", "b", "c"], _informer.Objects.Values);
    });

    [Theory]
    [InlineData(ApiFault.Timeout)]
    [InlineData(ApiFault.NotFound)]
    public void It_does_not_sync_from_a_server_that_has_lost_etcd_or_does_not_serve_an_existing_kind(ApiFault fault) => Play(async wait =>
    {
        Fail(fault);
        await wait(300);
        Assert.Equal((false, fault), (_informer.HasSynced, _informer.Fault?.Fault));
        _api.Before = null;
        await wait(21);
        Assert.Equal(["a"], _informer.Objects.Values);
    });

    [Fact]
    public void It_adds_no_backoff_to_that_of_the_connection() => Play(async wait =>
    {
        Fail(ApiFault.Unavailable, isHeldBack: true);
        await wait(301);
        _api.Before = null;
        await wait(2);
        Assert.True(_informer.HasSynced);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void It_resumes_when_a_deleted_definition_is_back_and_drops_only_objects_that_it_saw_deleted(bool seesDeletion) => Play(async wait =>
    {
        await wait(5);
        if (!seesDeletion)
            _api.BreakWatches(ApiFault.Unreachable);
        await _api.DeleteAsync(CustomResourceDefinitionObject.Resource, null, $"{NodeNetworkObject.Resource}", null, default);
        await wait(300);
        Assert.Equal((seesDeletion, seesDeletion), (_informer.Objects.IsEmpty, _informer.Fault is null));

        _api.State.Load([Definition]);
        await CreateAsync("b");
        await wait(3);
        Assert.Equal(["b"], _informer.Objects.Values);
        Assert.Null(_informer.Fault);
    });

    /// <summary>Fails the kind's consistent reads. The cache still answers.</summary>
    private void Fail(ApiFault fault, bool isHeldBack = false) => _api.Before = (request, _) =>
        request is { Verb: "LIST", ResourceVersion: null, Kind.Plural: "nodenetworks" }
            ? throw new KubernetesException($"{request}", fault, "failed on demand", hadNoEffect: true) { IsSuppressed = isHeldBack } : Task.CompletedTask;

    private async Task CreateAsync(string name) => await _api.CreateAsync(NodeNetworkObject.Resource, new NodeNetworkObject(new ObjectMeta(name)), default);

    /// <param name="test">Gets a function that lets seconds pass. The informer starts at its first call.</param>
    private void Play(Func<Func<int, Task>, Task> test) => SimulatedLoop.Run(async time =>
    {
        _api = new SimulatedKubernetesApi(ApiState.Start(time));
        _api.State.Load([Definition]);
        await CreateAsync("a");
        _informer = new(_api, NodeNetworkObject.Resource, ObjectQuery.All, o => o.Metadata.Name!, time, NullLogger.Instance, () => 1)
        {
            ListsFromCache = true,
            IsOptional = true,
        };
        using var stop = new CancellationTokenSource();
        Task? running = null;
        await test(seconds =>
        {
            running ??= _informer.RunAsync(stop.Token);
            return Task.Delay(TimeSpan.FromSeconds(seconds), time);
        });
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running!);
    });
}
