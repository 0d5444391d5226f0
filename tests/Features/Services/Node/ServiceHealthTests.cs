using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Contracts;
using Fabric.Datapath.Reconcile;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using Fabric.Services;
using Fabric.Services.Agent;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests.Services;

/// <summary>What load balancers hear of a node, by HTTP on loopback.</summary>
[Trait("Feature", "services")]
public sealed class ServiceHealthTests : IAsyncLifetime
{
    private const string AutoscalerTaint = "{key: ToBeDeletedByClusterAutoscaler, value: \"1700000000\", effect: NoSchedule}";

    private readonly FakeTimeProvider _time = new();
    private readonly EventLoop _loop = new("fab-t health", _ => { });
    private readonly HttpClient _client = new();
    private readonly ObservedApi _api = new(TimeProvider.System);
    private readonly CancellationTokenSource _end = new();
    private readonly ReservedPort _port = new();
    private readonly ReservedPort _servicePort = new();
    private bool _isInStep = true;
    private NodeProjection _fold = null!;
    private Task _running = Task.CompletedTask;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _running);
        await _loop.DisposeAsync();
        _client.Dispose();
        _end.Dispose();
        _port.Dispose();
        _servicePort.Dispose();
    }

    [Fact]
    public async Task A_node_takes_no_new_connections_while_it_is_being_deleted()
    {
        Node("");
        Begin();
        await UntilAsync(_port.Number, "/healthz", 200, """{"nodeEligible":true,"healthy":true,"status":{}}""");
        await UntilAsync(_port.Number, "/livez", 200, """{"healthy":true,"status":{}}""");
        Assert.Equal(HttpStatusCode.NotFound, (await _client.GetAsync($"http://127.0.0.1:{_port.Number}/")).StatusCode);

        Node($"taints: [{AutoscalerTaint}]");
        await UntilAsync(_port.Number, "/healthz", 503, """{"nodeEligible":false,"healthy":true,"status":{}}""");
        // It works until the end.
        await UntilAsync(_port.Number, "/livez", 200, """{"healthy":true,"status":{}}""");
        Node("taints: [{key: example.com/other, effect: NoSchedule}]");
        await UntilAsync(_port.Number, "/healthz", 200, """{"nodeEligible":true,"healthy":true,"status":{}}""");

        _isInStep = false;
        await UntilAsync(_port.Number, "/livez", 503, """{"healthy":false,"status":{}}""");
    }

    [Fact]
    public async Task A_Service_is_healthy_where_it_has_a_ready_endpoint()
    {
        Begin();
        await ServeAsync("10.244.1.5:8080 local", "10.244.1.6:8080 local", "10.244.2.7:8080");
        await UntilAsync(_servicePort.Number, "/", 200, Answer(2));
        await ServeAsync("10.244.1.5:8080 local terminating", "10.244.2.7:8080");
        await UntilAsync(_servicePort.Number, "/", 503, Answer(0));
        using (var answer = await _client.GetAsync($"http://127.0.0.1:{_servicePort.Number}/"))
        {
            Assert.Equal(("0", "nosniff", "application/json"), (answer.Headers.GetValues("X-Load-Balancing-Endpoint-Weight").Single(),
                answer.Headers.GetValues("X-Content-Type-Options").Single(), answer.Content.Headers.ContentType!.MediaType));
        }
        await _loop.RunAsync(() =>
        {
            _fold.SetSlice(_fold.State.Services.With([], [1, 2]));
            return Task.CompletedTask;
        });
        await UntilAsync(() => Task.FromResult(IsFree(_servicePort.Number)));

        static string Answer(int count) =>
            $$"""{"service":{"namespace":"shop","name":"web"},"localEndpoints":{{count}},"serviceProxyHealthy":true}""";
    }

    [Fact]
    public async Task A_port_that_kube_proxy_has_is_taken_over_and_named_once()
    {
        using (_port.Occupy())
        {
            Begin();
            await ServeAsync("10.244.1.5:8080 local");
            // The others are answered all the same.
            await UntilAsync(_servicePort.Number, "/", 200, null);
            for (var second = 0; second < 5; second++)
                await UntilAsync(_servicePort.Number, "/", 200, null);
        }
        await UntilAsync(_port.Number, "/livez", 200, """{"healthy":true,"status":{}}""");
        lock (_api.Lines)
        {
            Assert.Collection(_api.Lines.Where(line => line.Contains($"{_port.Number}", StringComparison.Ordinal)),
                line => Assert.Contains("does kube-proxy still run?", line, StringComparison.Ordinal),
                line => Assert.StartsWith("Information", line, StringComparison.Ordinal));
        }
    }

    private void Begin() => _running = _loop.RunAsync(() =>
    {
        _fold = new NodeProjection(new MemoryJournal(), NodeEvents.Catalog, new HlcClock(_time, default));
        var own = new OwnNode(_api.Api, new NodeName("node-a"), TimeProvider.System, _api.Log<OwnNode>());
        var health = new ServiceHealth(_port.EndPoint, _loop, _fold, () => _isInStep, own, _time, _api.Log<ServiceHealth>());
        return Task.WhenAll(own.RunAsync(_end.Token), health.RunAsync(_end.Token));
    });

    private void Node(string spec) => _api.Api.State.LoadText($"{{apiVersion: v1, kind: Node, metadata: {{name: node-a}}, spec: {{{spec}}}}}");

    /// <summary>Two ports of one Service, which have the same endpoints and one health check.</summary>
    private Task ServeAsync(params string[] endpoints) => _loop.RunAsync(() =>
    {
        var frontend = new ServiceFrontend(1, "shop", "web", "http", PortRange.Tcp, 80, [ServiceAddress.Parse("10.96.0.10")], 30080,
            [.. endpoints.Select(e => ServiceEndpoint.Parse(e))]) { HealthCheckNodePort = (ushort)_servicePort.Number };
        _fold.SetSlice(_fold.State.Services.With([frontend, frontend with { Id = 2, PortName = "https", Port = 443 }], []));
        return Task.CompletedTask;
    });

    /// <param name="expected">Without the times; null: any.</param>
    private Task UntilAsync(int port, string path, int status, string? expected) => UntilAsync(async () =>
    {
        try
        {
            using var answer = await _client.GetAsync($"http://127.0.0.1:{port}{path}");
            var body = JsonSerializer.Deserialize<Dictionary<string, JsonElement>>(await answer.Content.ReadAsStringAsync())!;
            Assert.Equal(body.Remove("lastUpdated"), body.Remove("currentTime"));
            return (int)answer.StatusCode == status && (expected is null || JsonSerializer.Serialize(body) == expected);
        }
        catch (HttpRequestException)
        {
            return false;
        }
    });

    private async Task UntilAsync(Func<Task<bool>> isTrue)
    {
        var deadline = DateTimeOffset.UtcNow.AddSeconds(60);
        while (!await isTrue())
        {
            Assert.True(DateTimeOffset.UtcNow < deadline, string.Join('\n', _api.Lines));
            _time.Advance(TimeSpan.FromSeconds(1));
        }
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Loopback, port);
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
