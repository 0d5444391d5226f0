using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.Node.Agent;
using Fabric.Services;
using Fabric.Services.Agent;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests.Services;

/// <summary>An agent begins where nobody serves the address by which pods know the API server.</summary>
[Trait("Feature", "services")]
public sealed class KnownApiServersTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-servers-");
    private readonly FakeTimeProvider _time = new();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task The_api_server_is_found_by_the_endpoints_that_the_journal_knows()
    {
        await using var server = await ApiServer.StartAsync(ApiState.Start(TimeProvider.System), ApiServerOptions.Secured, TimeProvider.System);
        server.SetTokens("valid");
        var kubeconfig = Path.Combine(_folder.FullName, "kubeconfig");
        // Port 1 of loopback: nobody is there, as at the Service's address without kube-proxy.
        var configured = Kubeconfig.Of(server, "valid").Replace(server.Url, "https://127.0.0.1:1", StringComparison.Ordinal);
        await File.WriteAllTextAsync(kubeconfig, configured);
        var known = new KnownApiServers(Path.Combine(_folder.FullName, "journal.db"), _time);
        using var api = Fabric.Kubernetes.KubernetesApi.Open(known.ApplyTo(new KubernetesTarget(Kubeconfig: kubeconfig)), _time);
        Assert.Equal(ApiFault.Unreachable, (await Assert.ThrowsAsync<KubernetesException>(() => ListAsync(api))).Fault);

        await WriteAsync(ServiceEndpoint.Parse($"127.0.0.1:{new Uri(server.Url).Port}"));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Empty((await ListAsync(api)).Items);
    }

    [Fact]
    public async Task Only_the_endpoints_of_the_api_servers_own_Service_count()
    {
        await WriteAsync(ServiceEndpoint.Parse("192.0.2.10:6443"), ServiceEndpoint.Parse("192.0.2.11:6443"));
        var options = new Dictionary<string, string> { ["state-dir"] = _folder.FullName, ["cluster-store"] = "kubernetes:", ["node-name"] = "node-a" };
        var errors = new List<string>();
        var raw = RawOptions.Merge(options, new Dictionary<string, string>(), new Dictionary<string, string>(), "", errors);
        var read = await StartOptions.ReadAsync(raw, errors, "host", _ => { }, _time, default);
        Assert.Empty(errors);
        // The agent has two ways to the API: its own, and the cluster store's.
        foreach (var place in (KubernetesTarget[])[read!.Kubernetes!, ((ClusterStoreUri.Kubernetes)read.ClusterStore).Target])
            Assert.Equal("192.0.2.10:6443, 192.0.2.11:6443", string.Join(", ", await place.Servers!(default)));
    }

    [Fact]
    public async Task A_journal_that_is_none_gives_no_server()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, ServiceHistory.Name), "this is no journal, but long enough to be taken for one");
        Assert.Empty(await new KnownApiServers(Path.Combine(_folder.FullName, "journal.db"), _time).ReadAsync(default));
    }

    private static Task<ObjectPage<NodeObject>> ListAsync(IKubernetesApi api) => api.ListAsync(NodeObject.Resource, ObjectQuery.All, 0, null, null, default);

    private async Task WriteAsync(params ServiceEndpoint[] servers)
    {
        var frontend = new ServiceFrontend(1, "default", "kubernetes", "https", PortRange.Tcp, 443, [ServiceAddress.Parse("10.96.0.1")], 0, [.. servers]);
        var state = ServiceState.Empty.With(
            [frontend, frontend with { Id = 2, Namespace = "shop", Endpoints = [ServiceEndpoint.Parse("192.0.2.99:6443")] }], []);
        await ServiceNode.WithJournalAsync(SqliteNodeJournal.Open(Path.Combine(_folder.FullName, ServiceHistory.Name)), ServiceNode.Options, _time,
            async journal => Assert.Null(await journal.WriteAsync(state, "a test", default)));
    }
}
