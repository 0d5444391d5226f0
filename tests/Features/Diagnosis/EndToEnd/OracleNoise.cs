using System.Collections.Concurrent;
using System.Net;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>The rest of a cluster: health checks, port scans, a client that is always denied, pod churn, and a healthy bystander on each node.</summary>
/// <remarks>The bystanders' pods also check and scan the broken servers. That must not count against their own connections.</remarks>
internal sealed class OracleNoise(OracleLab lab, SemaphoreSlim askers) : IAsyncDisposable
{
    private const int ScannedPorts = 12;
    private const string Neighbor = "neighbor", Denied = "telemetry";

    private static readonly TimeSpan s_checkPause = TimeSpan.FromSeconds(3), s_churnPause = TimeSpan.FromSeconds(10);

    private readonly Scene _scene = new(lab, near: 0, isV6: false), _jobs = new(lab, near: 0, isV6: false);
    private readonly ConcurrentStack<IAsyncDisposable> _running = [];
    private FaultyServer? _server;
    private int _jobCount;

    public List<ClientOracle> Bystanders { get; } = [];

    public async Task StartAsync()
    {
        _scene.PutNamespace("noise");
        _jobs.PutNamespace("noise");
        _scene.PutPolicy("lock", Denied, "policyTypes: [Egress]");
        await _scene.AddPodAsync(Denied, Denied, _scene.Near, isServer: false);
        await _scene.AddPodAsync(Neighbor, Neighbor, _scene.Far, isServer: false);
        var address = new IPEndPoint(_scene.AddressOf(Neighbor), Scene.TargetPort);
        _server = new FaultyServer(_scene[Neighbor].Namespace, address);
        for (var node = 0; node < lab.Nodes.Count; node++)
        {
            await _scene.AddPodAsync(Bystander(node), "bystander", lab.Nodes[node], isServer: false);
            var client = new SteadyClient(address, TrafficKind.ShortConnections) { EndsWithReset = node == 0 };
            _running.Push(client);
            await client.RunInAsync(_scene[Bystander(node)].Namespace);
            Bystanders.Add(new ClientOracle(client, _scene, [Bystander(node), $"{Neighbor}:{Scene.TargetPort}"], askers));
        }
        _running.Push(new BackgroundLoop(s_churnPause, ReplaceJobAsync));
    }

    /// <summary>Waits until a node's pods reach an address, so that the client under test begins without failures.</summary>
    public async Task UntilReachableAsync(int node, IPEndPoint address, bool isUdp)
    {
        await using var probe = new SteadyClient(address, isUdp ? TrafficKind.Udp : TrafficKind.ShortConnections);
        await DomainLab.UntilAsync(async () => await probe.CallAsync(_scene[Bystander(node)].Namespace) is null, $"{address} answers");
    }

    /// <summary>Scans a server's ports once. The health checks and the denied client call it until the result is disposed.</summary>
    public IAsyncDisposable Surround(int node, IPEndPoint server)
    {
        var (checker, denied, isScanned) = (_scene[Bystander(node)].Namespace, _scene[Denied].Namespace, false);
        return new BackgroundLoop(s_checkPause, async () =>
        {
            var ports = Enumerable.Range(server.Port + 1, isScanned ? 0 : ScannedPorts);
            isScanned = true;
            await Task.WhenAll(
                [CheckAsync(checker, server), CheckAsync(denied, server), .. ports.Select(port => CheckAsync(checker, new IPEndPoint(server.Address, port)))]);
        });
    }

    public async ValueTask DisposeAsync()
    {
        while (_running.TryPop(out var running))
            await running.DisposeAsync();
        _server?.Dispose();
        await _jobs.DisposeAsync();
        await _scene.DisposeAsync();
    }

    private static string Bystander(int node) => $"bystander{node}";

    private static async Task CheckAsync(LabNamespace from, IPEndPoint server)
    {
        await using var check = new SteadyClient(server, TrafficKind.ShortConnections) { EndsWithReset = true };
        await check.CallAsync(from);
    }

    private async Task ReplaceJobAsync()
    {
        await _jobs.AddPodAsync($"job-{++_jobCount}", "job", lab.Nodes[_jobCount % lab.Nodes.Count], isServer: false);
        if (_jobCount > 1)
            await _jobs.DeletePodAsync($"job-{_jobCount - 1}");
    }
}
