using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

/// <summary>A quota or a webhook answers a creation with 409, as if there were such an object: nothing was written.</summary>
public sealed class DeclinedCreationTests : IAsyncLifetime
{
    private static readonly PersistenceId A = new("membership", "fabric");
    private readonly StandInCluster _cluster = new();
    private readonly SampleAppends _appends = new();
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-api-");
    private ApiServer _server = null!;
    private Fabric.Kubernetes.KubernetesApi _api = null!;
    private KubernetesClusterStore _store = null!;

    public async Task InitializeAsync()
    {
        _server = await ApiServer.StartAsync(_cluster.State, ApiServerOptions.Plain, TimeProvider.System);
        var kubeconfig = Path.Combine(_folder.FullName, "kubeconfig");
        await File.WriteAllTextAsync(kubeconfig, Kubeconfig.Of(_server, "any"));
        _api = Fabric.Kubernetes.KubernetesApi.Open(new KubernetesTarget(Kubeconfig: kubeconfig), TimeProvider.System);
        _store = _cluster.Open(api: _api);
    }

    public async Task DisposeAsync()
    {
        await _store.DisposeAsync();
        _api.Dispose();
        await _server.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData("journalsegments")]
    [InlineData("journals")]
    public async Task A_rejected_creation_fails_the_append_and_the_next_append_is_readable(string declined)
    {
        _server.Faults.DeclineCreation(declined);
        Assert.Contains("resourcequotas", Assert.IsType<AppendOutcome.Unknown>(await _store.AppendAsync(Large(), default)).Reason);
        Assert.Equal(0, (await _store.ReadHeadAsync(A, default)).LastSequenceNr);
        Assert.IsType<AppendOutcome.Appended>(await _store.AppendAsync(Large(), default));
        var numbers = new List<long>();
        await foreach (var e in _store.ReadAsync(A, 1, default))
            numbers.Add(e.SequenceNr);
        Assert.Equal([1], numbers);
    }

    [Fact]
    public async Task A_journal_refers_to_a_snapshot_only_after_it_is_stored()
    {
        Assert.IsType<AppendOutcome.Appended>(await _store.AppendAsync(_appends.Next(A, 0), default));
        _server.Faults.DeclineCreation("journalsnapshots");
        await Assert.ThrowsAsync<JournalException>(async () => await _store.SaveSnapshotAsync(SampleAppends.Snapshot(A, 1, "{}"), default));
        Assert.Null(await _store.ReadSnapshotAsync(A, default));
        await _store.SaveSnapshotAsync(SampleAppends.Snapshot(A, 1, "{}"), default);
        Assert.Equal("{}"u8.ToArray(), (await _store.ReadSnapshotAsync(A, default))!.Payload.ToArray());
    }

    [Fact]
    public async Task A_rejected_lease_creation_is_not_reported_as_a_conflict()
    {
        _server.Faults.DeclineCreation("leases");
        Assert.IsType<LeaseOutcome.Unknown>(await _store.PutLeaseAsync("singleton", "{}"u8.ToArray(), TimeSpan.FromSeconds(10), 0, default));
        Assert.IsType<LeaseOutcome.Done>(await _store.PutLeaseAsync("singleton", "{}"u8.ToArray(), TimeSpan.FromSeconds(10), 0, default));
    }

    /// <summary>Larger than a tail, so that it needs a segment.</summary>
    private Append Large()
    {
        var append = _appends.Next(A, 0);
        return append with { Events = [(append.Events[0] with { Payload = Enumerable.Repeat((byte)'x', 100_000).ToArray() }).WithChecksum()] };
    }
}
