using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Cluster.Tests;

/// <summary>The client against an API server that is overloaded, down or restored. The client's clock stands still.</summary>
public sealed class TroubledServerTests : IAsyncLifetime
{
    private readonly string _kubeconfig = Path.GetTempFileName();
    private readonly ApiState _state = ApiState.Start(TimeProvider.System);
    private readonly FakeTimeProvider _time = new();
    private readonly SharedApiConnections _connections = new();
    private ApiServer _server = null!;
    private Fabric.Kubernetes.KubernetesApi _api = null!;

    public async Task InitializeAsync()
    {
        _server = await ApiServer.StartAsync(_state, ApiServerOptions.Plain, TimeProvider.System);
        await File.WriteAllTextAsync(_kubeconfig, Kubeconfig.Of(_server, "valid"));
        _api = Open();
    }

    public async Task DisposeAsync()
    {
        _api.Dispose();
        await _server.DisposeAsync();
        File.Delete(_kubeconfig);
    }

    [Fact]
    public async Task A_throttled_page_is_requested_again_up_to_ten_times()
    {
        var next = (await ListAsync(_api)).Continue;
        _server.Faults.FailNext(3, 429, TimeSpan.Zero);
        Assert.Equal("kube-node-lease", (await ListAsync(_api, next)).Items.Single().Metadata.Name);

        // Other requests succeed meanwhile, as on a busy server, so the client does not back off.
        var isNested = false;
        _server.Faults.DelayRequests(async _ =>
        {
            if (isNested)
                return;
            isNested = true;
            await _api.GetAsync(NamespaceObject.Resource, null, "default", CancellationToken.None);
            isNested = false;
            _server.Faults.FailNext(1, 429, TimeSpan.Zero);
        });
        Assert.Equal(ApiFault.TooManyRequests, (await FailsAsync(ListAsync(_api, next))).Fault);
    }

    [Fact]
    public async Task A_Retry_After_holds_back_only_its_own_request()
    {
        _server.Faults.FailNext(1, 429, TimeSpan.FromSeconds(30));
        await FailsAsync(ListAsync(_api));

        await CreateAsync("a");
        Assert.True((await FailsAsync(ListAsync(_api))).IsSuppressed);
        _time.Advance(TimeSpan.FromSeconds(30));
        await ListAsync(_api);
    }

    [Fact]
    public async Task The_clients_of_a_process_back_off_and_recover_together()
    {
        using (var other = Open())
        {
            _server.Faults.FailNext(6, 503);
            for (var i = 0; i < 6; i++)
                await FailsAsync(ListAsync(_api));
            Assert.True((await FailsAsync(ListAsync(other))).IsSuppressed);
            await CreateAsync("a");
            await ListAsync(other);
        }
        await ListAsync(_api);
    }

    [Fact]
    public async Task A_watch_from_a_version_that_a_restore_has_undone_expires()
    {
        var restore = _state.Backup();
        var version = await CreateAsync("lost");
        restore();

        Assert.Equal(ApiFault.Expired, (await FailsAsync(FirstEventAsync(version))).Fault);
    }

    [Theory]
    [InlineData(503, ApiFault.Expired)]
    [InlineData(429, ApiFault.TooManyRequests)]
    public async Task An_outage_expires_a_watch_and_throttling_does_not(int status, ApiFault expected)
    {
        var version = await CreateAsync("a");
        _server.Faults.FailNext(1, status);

        Assert.Equal(expected, (await FailsAsync(FirstEventAsync(version))).Fault);
    }

    [Fact]
    public async Task A_backlog_of_background_requests_delays_no_other_request()
    {
        using var ending = new CancellationTokenSource();
        var backlog = Enumerable.Range(0, 1_000).Select(_ => _api.Background.GetAsync(NamespaceObject.Resource, null, "default", ending.Token)).ToList();

        await ListAsync(_api).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.False(backlog[^1].IsCompleted);
        await ending.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(backlog));
    }

    private static Task<KubernetesException> FailsAsync(Task request) =>
        Assert.ThrowsAsync<KubernetesException>(() => request.WaitAsync(TimeSpan.FromMinutes(1)));

    private static Task<ObjectPage<NamespaceObject>> ListAsync(Fabric.Kubernetes.KubernetesApi api, string? next = null) =>
        api.ListAsync(NamespaceObject.Resource, ObjectQuery.All, 1, next, null, default);

    private Fabric.Kubernetes.KubernetesApi Open() =>
        Fabric.Kubernetes.KubernetesApi.Open(new KubernetesTarget(Kubeconfig: _kubeconfig) { Connections = _connections }, _time);

    private async Task<string> CreateAsync(string name) =>
        (await _api.CreateAsync(NodeObject.Resource, new NodeObject(new ObjectMeta(name)), default)).Metadata.ResourceVersion!;

    private async Task FirstEventAsync(string version) => await _api.WatchAsync(NodeObject.Resource, ObjectQuery.All, version, null, default).FirstAsync();
}
