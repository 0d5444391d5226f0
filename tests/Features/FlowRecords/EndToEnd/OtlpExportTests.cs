using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Fabric.Lab;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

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
        var batches = new ConcurrentQueue<string>();
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var collector = builder.Build();
        collector.Run(async (HttpContext context) =>
        {
            using var body = new StreamReader(context.Request.Body, Encoding.Latin1);
            batches.Enqueue($"{context.Request.Method} {context.Request.Path} {await body.ReadToEndAsync()}");
        });
        await collector.StartAsync();
        await using var relay = new LabRelay(lab.First.Namespace, IPAddress.Loopback, CollectorPort, new Uri(collector.Urls.Single()).Port);
        using var client = await lab.First.AddPodAsync();
        using var server = await lab.First.AddPodAsync();
        using var serving = LabTraffic.Serve(server.Namespace, Port, "web");

        Assert.NotNull(await LabTraffic.AskAsync(client.Namespace, server.Address, Port));

        await LabWait.UntilAsync(() => Task.FromResult(batches.Any(batch => batch.Contains($"tcp/{Port}", StringComparison.Ordinal))),
            "the collector has the connection", TimeSpan.FromMinutes(3));
        Assert.All(batches, batch => Assert.StartsWith("POST /v1/logs ", batch, StringComparison.Ordinal));
    });
}
