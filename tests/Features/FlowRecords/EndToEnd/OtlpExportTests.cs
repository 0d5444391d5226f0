using System.Net;
using System.Net.Sockets;
using System.Text;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The OpenTelemetry exporter in the native agent.</summary>
[Trait("Feature", "flow-records")]
[Trait("Tier", "release")]
public sealed class OtlpExportTests(OtlpExportTests.Lab lab) : IClassFixture<OtlpExportTests.Lab>
{
    private const int CollectorPort = 4318, Port = 8080;

    public sealed class Lab() : KubernetesLab(1, isStore: false, ("pod-cidr-source", "kubernetes"), ("flow-export", $"http://127.0.0.1:{CollectorPort}"));

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task A_connection_reaches_the_collector() => lab.TestAsync(async () =>
    {
        using var collector = new TcpListener(IPAddress.Loopback, 0);
        collector.Start();
        await using var relay = new LabRelay(lab.First.Namespace, IPAddress.Loopback, CollectorPort, ((IPEndPoint)collector.LocalEndpoint).Port);
        using var client = await lab.First.AddPodAsync();
        using var server = await lab.First.AddPodAsync();
        using var serving = LabTraffic.Serve(server.Namespace, Port, "web");

        Assert.NotNull(await LabTraffic.AskAsync(client.Namespace, server.Address, Port));

        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        using var connection = await collector.AcceptSocketAsync(deadline.Token);
        var (request, buffer) = ("", new byte[4096]);
        while (!request.Contains($"tcp/{Port}", StringComparison.Ordinal) && await connection.ReceiveAsync(buffer, deadline.Token) is > 0 and var length)
            request += Encoding.Latin1.GetString(buffer, 0, length);
        Assert.StartsWith("POST /v1/logs ", request, StringComparison.Ordinal);
        Assert.Contains($"tcp/{Port}", request, StringComparison.Ordinal);
    });
}
