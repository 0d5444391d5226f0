using System.Collections.Immutable;
using System.Net;
using System.Text;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Cluster.Tests;

/// <summary>An API that is open goes on when what its kubeconfig says, or the files that this names, are renewed.</summary>
public sealed class RenewedAccessTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-access-");
    private readonly ApiState _state = ApiState.Start(TimeProvider.System);
    private readonly FakeTimeProvider _time = new();
    private ApiServer _server = null!;
    private int _nodes;

    public async Task InitializeAsync() => _server = await StartAsync(0);

    public async Task DisposeAsync()
    {
        await _server.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_rotated_server_CA_is_trusted_once_it_is_configured(bool isInFile)
    {
        await WriteAsync(isInFile);
        using var api = Open();
        await AskAsync(api);
        var former = _server.Certificates.AuthorityPem;
        var port = new Uri(_server.Url).Port;
        await _server.DisposeAsync();
        _server = await StartAsync(port);
        Assert.Contains("has the server's CA", (await FailsAsync(api)).Message, StringComparison.Ordinal);

        // Both are there for a while, as when a cluster's authority is replaced without an interruption.
        await WriteAsync(isInFile, former + "\n" + _server.Certificates.AuthorityPem);
        _time.Advance(TimeSpan.FromSeconds(5));
        await AskAsync(api);
    }

    [Fact]
    public async Task A_changed_server_address_is_picked_up()
    {
        await WriteAsync();
        using var api = Open();
        await AskAsync(api);
        await _server.DisposeAsync();
        _server = await StartAsync(0);
        await WriteAsync();
        await AskAsync(api);
    }

    [Fact]
    public async Task A_client_certificate_that_is_refused_is_replaced_by_its_successor()
    {
        using var foreign = new Certificates(DateTimeOffset.UtcNow);
        await WriteClientAsync(foreign);
        await WriteAsync(user: """{"client-certificate": "client.pem", "client-key": "client.key"}""");
        using var api = Open();
        Assert.Equal(ApiFault.Unauthorized, (await FailsAsync(api)).Fault);
        await WriteClientAsync(_server.Certificates);
        _time.Advance(TimeSpan.FromSeconds(5));
        await AskAsync(api);
    }

    [Fact]
    public async Task An_exec_plugin_runs_again_when_its_token_is_refused()
    {
        var (token, plugin) = (Path.Combine(_folder.FullName, "token"), Path.Combine(_folder.FullName, "plugin"));
        await File.WriteAllTextAsync(token, "valid");
        await File.WriteAllTextAsync(plugin, $$$"""
            #!/bin/sh
            printf '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"%s"}}' "$(cat {{{token}}})"
            """);
        File.SetUnixFileMode(plugin, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        await WriteAsync(
            user: $$$"""{"exec": {"apiVersion": "client.authentication.k8s.io/v1", "command": "{{{plugin}}}", "interactiveMode": "Never"}}""");
        using var api = Open();
        await AskAsync(api);
        _server.SetTokens("next");
        await File.WriteAllTextAsync(token, "next");
        await AskAsync(api);
    }

    [Theory]
    [InlineData("localhost", true)]
    [InlineData("elsewhere", false)]
    public async Task The_servers_certificate_must_have_the_name_that_is_expected(string name, bool isIts)
    {
        await WriteAsync(serverName: name);
        using var api = Open();
        if (isIts)
            await AskAsync(api);
        else
            Assert.Contains("is valid for this address", (await FailsAsync(api)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_connection_error_also_names_a_kubeconfig_that_has_become_invalid()
    {
        await WriteAsync();
        using var api = Open();
        await _server.StopListeningAsync();
        await File.WriteAllTextAsync(Kubeconfig, "clusters: [");
        Assert.Contains($"{Kubeconfig} can't be used", (await FailsAsync(api)).Message, StringComparison.Ordinal);
        await WriteAsync();
        await _server.ListenAsync();
        await AskAsync(api);
    }

    [Fact]
    public async Task Requests_fail_over_to_other_servers_while_the_configured_one_is_down()
    {
        await using var other = await StartAsync(0);
        await WriteAsync(authorities: $"{_server.Certificates.AuthorityPem}\n{other.Certificates.AuthorityPem}");
        await _server.StopListeningAsync();
        // Nobody listens at the first one either.
        using var api = OpenWith(_server, other);
        Assert.Contains("does not answer", (await FailsAsync(api)).Message, StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromSeconds(5));
        await AskAsync(api);

        await other.StopListeningAsync();
        await _server.ListenAsync();
        _time.Advance(TimeSpan.FromSeconds(5));
        await AskAsync(api);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Requests_and_watches_leave_a_server_that_has_lost_etcd(bool hangs)
    {
        await using var other = await StartAsync(0);
        await WriteAsync(authorities: $"{_server.Certificates.AuthorityPem}\n{other.Certificates.AuthorityPem}");
        using var api = OpenWith(other);
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var accepted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var watch = api.WatchAsync(PodObject.Resource, ObjectQuery.All, "1", accepted.SetResult, stop.Token).CountAsync(stop.Token).AsTask();
        await accepted.Task.WaitAsync(stop.Token);
        _server.Faults.FailNext(100, 504);
        if (hangs)
        {
            _server.Faults.DelayRequests(aborted =>
            {
                _time.Advance(Fabric.Kubernetes.KubernetesApi.RequestTimeout);
                return Task.Delay(Timeout.InfiniteTimeSpan, _time, aborted);
            });
        }

        while (await Record.ExceptionAsync(() => AskAsync(api).WaitAsync(stop.Token)) is KubernetesException { Fault: ApiFault.Timeout })
            stop.Token.ThrowIfCancellationRequested();

        Assert.Equal(0, await watch);
    }

    [Fact]
    public async Task Without_TLS_only_the_configured_server_is_asked()
    {
        await using var other = await ApiServer.StartAsync(_state, ApiServerOptions.Plain, TimeProvider.System);
        await using (var plain = await ApiServer.StartAsync(_state, ApiServerOptions.Plain, TimeProvider.System))
            await File.WriteAllTextAsync(Kubeconfig, Fabric.KubernetesApi.Kubeconfig.Of(plain, "valid"));
        using var api = OpenWith(other);
        await FailsAsync(api);
        _time.Advance(TimeSpan.FromSeconds(5));
        await FailsAsync(api);
    }

    private Fabric.Kubernetes.KubernetesApi OpenWith(params ApiServer[] known) => Fabric.Kubernetes.KubernetesApi.Open(
        new KubernetesTarget(Kubeconfig: Kubeconfig)
        {
            Servers = _ => Task.FromResult<ImmutableArray<IPEndPoint>>([.. known.Select(s => new IPEndPoint(IPAddress.Loopback, new Uri(s.Url).Port))]),
        }, _time);

    private string Kubeconfig => Path.Combine(_folder.FullName, "kubeconfig");

    private async Task<ApiServer> StartAsync(int port)
    {
        var server = await ApiServer.StartAsync(_state, ApiServerOptions.Secured with { Port = port }, TimeProvider.System);
        server.SetTokens("valid");
        return server;
    }

    private Fabric.Kubernetes.KubernetesApi Open() => Fabric.Kubernetes.KubernetesApi.Open(new KubernetesTarget(Kubeconfig: Kubeconfig), _time);

    private Task<NodeObject> AskAsync(Fabric.Kubernetes.KubernetesApi api) =>
        api.CreateAsync(NodeObject.Resource, new NodeObject(new ObjectMeta($"node-{++_nodes}")), default);

    private Task<KubernetesException> FailsAsync(Fabric.Kubernetes.KubernetesApi api) => Assert.ThrowsAsync<KubernetesException>(() => AskAsync(api));

    private async Task WriteClientAsync(Certificates authority)
    {
        var (certificate, key) = authority.IssueForClient("agent");
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "client.pem"), certificate);
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "client.key"), key);
    }

    private async Task WriteAsync(
        bool isInFile = false, string? authorities = null, string user = """{"token": "valid"}""", string? serverName = null)
    {
        authorities ??= _server.Certificates.AuthorityPem;
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "ca.pem"), authorities);
        var trust = isInFile ? "\"certificate-authority\": \"ca.pem\""
            : $"\"certificate-authority-data\": \"{Convert.ToBase64String(Encoding.UTF8.GetBytes(authorities))}\"";
        var name = serverName is null ? "" : $", \"tls-server-name\": \"{serverName}\"";
        await File.WriteAllTextAsync(Kubeconfig, $$$"""
            {"apiVersion": "v1", "kind": "Config", "current-context": "c",
             "clusters": [{"name": "c", "cluster": {"server": "{{{_server.Url}}}", {{{trust}}}{{{name}}}}}], "users": [{"name": "u", "user": {{{user}}}}],
             "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}]}
            """);
    }
}
