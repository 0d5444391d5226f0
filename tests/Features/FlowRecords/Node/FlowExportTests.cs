using System.Diagnostics;
using System.Text.Json;
using Fabric.Agent.Endpoints;
using Fabric.Cluster.Tests;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Lab;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class FlowExportTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("/var/log/flows.jsonl?verdict=denied", FlowExportFormat.JsonLines, "file:///var/log/flows.jsonl")]
    [InlineData("ipfix://collector.example", FlowExportFormat.Ipfix, "ipfix://collector.example:4739")]
    [InlineData("IPFIX://[2001:db8::1]:2055?namespace=shop", FlowExportFormat.Ipfix, "ipfix://[2001:db8::1]:2055")]
    [InlineData("http://otel.example:4318", FlowExportFormat.Otlp, "http://otel.example:4318/v1/logs")]
    [InlineData("https://otel.example/otlp/v1/logs", FlowExportFormat.Otlp, "https://otel.example/otlp/v1/logs")]
    public void A_destination_gets_its_defaults(string text, FlowExportFormat format, string name)
    {
        var target = FlowExportTarget.Parse(text);
        Assert.Equal((format, name, text.Contains('?', StringComparison.Ordinal)), (target.Format, target.Name, target.Filter != TrafficFilter.All));
    }

    [Theory]
    [InlineData("collector.example:4739", "is not file:///PATH")]
    [InlineData("grpc://otel.example:4317", "is not file:///PATH")]
    [InlineData("file://flows.jsonl", "is not file:///PATH")]
    [InlineData("https://user:secret@otel.example", "must not hold credentials")]
    [InlineData("ipfix://collector.example?ns=shop", "unknown or repeated filter 'ns'")]
    [InlineData("ipfix://collector.example?verdict=lost", "must be allowed, denied or audit")]
    public void A_wrong_destination_is_refused_with_the_remedy(string text, string expected)
    {
        var message = Assert.Throws<FormatException>(() => FlowExportTarget.Parse(text)).Message;
        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Nfdump_reads_the_IPFIX_records_back()
    {
        Skip.IfNot(File.Exists("/usr/bin/nfcapd"), "nfdump is not installed");
        var v6 = new TrafficFlow(Pod(new string('w', 253), "fd00::5", A), External("2001:db8::1"), PortRange.Udp, 53) { Egress = Denial };
        TrafficRecord[] records = [.. Enumerable.Range(1, 40).Select(n => Record(Direct with { Port = (ushort)n, Service = Service }, n)), Record(v6, 3)];
        await CollectAsync(records);

        var lines = LabCommand.Run("nfdump", "-R", _folder.FullName, "-q", "-N", "-6", "-o", "fmt:%sa %da %pr %dp %pkt %byt").Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal([.. Enumerable.Range(1, 40).Select(n => $"10.244.1.5 10.244.2.7 6 {n} {10 * n} {1000 * n}"), "fd00::5 2001:db8::1 17 53 30 3000"],
            lines.Select(line => string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries))));
        Assert.All(new IpfixEncoder(1).Encode(records, Noon), message => Assert.InRange(message.Length, 20, IpfixEncoder.MaxMessageBytes));
    }

    // Debian's nfdump 1.7.1 reads this element only from NetFlow v9.
    [Fact]
    public void The_IPFIX_forwarding_status_tells_a_denied_flow()
    {
        var (allowed, denied) = (Encoded(Direct), Encoded(Direct with { Ingress = Denial }));
        Assert.Equal([(64, 129)], allowed.Zip(denied, (a, d) => ((int)a, (int)d)).Where(pair => pair.Item1 != pair.Item2));

        static byte[] Encoded(TrafficFlow flow) => new IpfixEncoder(1).Encode([Record(flow)], Noon).Last();
    }

    [Fact]
    public async Task A_full_file_is_rotated_between_lines()
    {
        var path = Path.Combine(_folder.FullName, "logs", "flows.jsonl");
        using var sink = new JsonLinesSink(path, maxBytes: 2000);
        for (var number = 1; number <= 10; number++)
            await sink.SendAsync([Record(Direct, number)], default);

        var kept = File.ReadLines($"{path}.1").Concat(File.ReadLines(path)).Select(line => JsonSerializer.Deserialize(line, TrafficJson.Default.TrafficRecord)).ToArray();
        Assert.InRange(kept.Length, 3, 6);
        Assert.Equal(Enumerable.Range(11 - kept.Length, kept.Length).Select(number => Record(Direct, number)), kept);
    }

    [Fact]
    public void While_the_destination_is_down_the_queue_fills_and_then_counts_what_it_drops() => SimulatedLoop.Run(async time =>
    {
        using var sink = new FlakySink { IsDown = true };
        var queue = new ExportQueue(FlowExportTarget.Parse("ipfix://collector.example?port=5432"), sink, time, NullLogger<ExportQueue>.Instance);
        queue.Add([Record(Direct with { Port = 80 }), .. Enumerable.Repeat(Record(Direct), ExportQueue.Capacity + 25)]);
        _ = queue.RunAsync(CancellationToken.None);
        await Task.Delay(TimeSpan.FromMinutes(5), time);
        Assert.Equal(("refused", 0, 25), (queue.Fault, queue.Sent, queue.Dropped));

        sink.IsDown = false;
        await Task.Delay(TimeSpan.FromMinutes(1), time);
        Assert.Equal((null, ExportQueue.Capacity), (queue.Fault, queue.Sent));
    });

    [Fact]
    public async Task Metrics_have_a_limited_number_of_series_and_lose_no_count()
    {
        var metrics = new NodeMetrics("1");
        new TrafficMetrics(metrics, showsNamespaces: true)
            .Add([.. Enumerable.Range(0, 600).Select(n => Record(Direct with { Source = Web with { Namespace = $"team-{n}" } }))], []);
        var series = (await MetricsTests.TextAsync(metrics)).Split('\n').Where(line => line.StartsWith("fabric_traffic_connections_total{", StringComparison.Ordinal)).ToArray();
        Assert.Equal(TrafficMetrics.MaxSeries + 1, series.Length);
        Assert.Contains("""fabric_traffic_connections_total{direction="egress",source_namespace="(other)",target_namespace="(other)",verdict="allowed"} 100""", series);
    }

    [Fact]
    public async Task Metrics_name_no_namespace_unless_asked()
    {
        var metrics = new NodeMetrics("1");
        new TrafficMetrics(metrics, showsNamespaces: false).Add([Record(Direct) with { Tcp = new TcpStatistics { Segments = 1 } }], []);

        var text = await MetricsTests.TextAsync(metrics);

        Assert.DoesNotContain(Web.Namespace!, text, StringComparison.Ordinal);
        Assert.Contains("""connections_total{direction="egress",source_namespace="(pod)",target_namespace="(pod)",verdict="allowed"} 1""", text,
            StringComparison.Ordinal);
    }

    private async Task CollectAsync(TrafficRecord[] records)
    {
        using var reserved = new ReservedPort();
        using var nfcapd = Process.Start(new ProcessStartInfo("nfcapd", ["-b", "127.0.0.1", "-p", $"{reserved.Number}", "-w", _folder.FullName]) { RedirectStandardError = true })!;
        try
        {
            await LabWait.UntilAsync(() => Task.FromResult(Waiting() is not null), "nfcapd listens");
            using var sink = new IpfixSink("127.0.0.1", reserved.Number, A);
            await sink.SendAsync(records, default);
            await LabWait.UntilAsync(() => Task.FromResult(Waiting() == "00000000"), "nfcapd has read all messages");
        }
        finally
        {
            LabCommand.Run("kill", "-TERM", $"{nfcapd.Id}");
            await nfcapd.WaitForExitAsync();
        }

        // The bytes in its socket's receive queue (proc_net(5)).
        string? Waiting() => File.ReadLines("/proc/net/udp").Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .FirstOrDefault(fields => fields[1] == $"0100007F:{reserved.Number:X4}")?[4].Split(':')[1];
    }

    private sealed class FlakySink : IFlowSink
    {
        public bool IsDown { get; set; }

        public Task SendAsync(IReadOnlyList<TrafficRecord> records, CancellationToken cancellationToken) =>
            IsDown ? throw new IOException("refused") : Task.CompletedTask;

        public void Dispose() => IsDown = true;
    }
}
