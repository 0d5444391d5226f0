using Fabric.Messages;
using Fabric.Policy;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;

namespace Fabric.FlowRecords.Agent;

/// <summary>Sends each record as an OpenTelemetry log record, by OTLP over HTTP. <c>OTEL_EXPORTER_OTLP_HEADERS</c> adds credentials.</summary>
internal sealed class OtlpSink : IFlowSink
{
    private readonly OtlpResponseHandler _responses;
    private readonly BatchLogRecordExportProcessor _processor;
    private readonly ILoggerFactory _factory;
    private readonly ILogger _logger;

    public OtlpSink(Uri endpoint, NodeName node, TimeProvider time)
    {
        _responses = new OtlpResponseHandler(time);
        var exporter = new OtlpLogExporter(new OtlpExporterOptions
        {
            Endpoint = endpoint, Protocol = OtlpExportProtocol.HttpProtobuf,
            HttpClientFactory = () => new HttpClient(_responses, disposeHandler: false),
        });
        // It sends only when it is flushed, so that each batch is one request with a known outcome.
        _processor = new BatchLogRecordExportProcessor(exporter, 2 * ExportQueue.BatchSize, int.MaxValue, maxExportBatchSize: 2 * ExportQueue.BatchSize);
        _factory = LoggerFactory.Create(logging => logging.AddOpenTelemetry(options =>
        {
            options.IncludeFormattedMessage = true;
            options.SetResourceBuilder(ResourceBuilder.CreateEmpty().AddAttributes([new("service.name", "fabric"), new("k8s.node.name", node.Value)]));
            options.AddProcessor(_processor);
        }));
        _logger = _factory.CreateLogger("fabric.flow");
    }

    public Task SendAsync(IReadOnlyList<TrafficRecord> records, CancellationToken cancellationToken)
    {
        foreach (var record in records)
        {
            var text = $"{record.Flow.Source} -> {record.Flow.Target} {record.Flow.PortName} {EnumNames.Of(record.Flow.Verdict)}";
            _logger.Log(record.Flow.Verdict == TrafficVerdict.Allowed ? LogLevel.Information : LogLevel.Warning,
                default, AttributesOf(record), null, (_, _) => text);
        }
        // The flush only starts the export. Its own wait would end after a second, with or without an answer.
        return _responses.ExportAndWaitAsync(records.Count, () => _processor.ForceFlush(0), cancellationToken);
    }

    public void Dispose()
    {
        // Agent shutdown does not wait for the collector.
        _processor.Shutdown(0);
        _factory.Dispose();
        _responses.Dispose();
    }

    /// <summary>Uses the names from OpenTelemetry's semantic conventions where they exist.</summary>
    private static List<KeyValuePair<string, object?>> AttributesOf(TrafficRecord record)
    {
        var (flow, counts) = (record.Flow, record.Counts);
        (string Name, object? Value)[] all =
        [
            .. EndpointAttributes("source", flow.Source), .. EndpointAttributes("destination", flow.Target),
            ("destination.port", (int)flow.Port), ("server.address", flow.Target.Domain),
            ("network.transport", flow.ProtocolName), ("network.type", flow.Source.Address.IsV6 ? "ipv6" : "ipv4"),
            ("flow.start", Rfc3339TimeConverter.Text(record.First)), ("flow.end", Rfc3339TimeConverter.Text(record.Last)),
            ("flow.connections", counts.Connections), ("flow.packets", counts.Packets), ("flow.bytes", counts.Bytes),
            ("flow.reply_packets", counts.ReplyPackets), ("flow.reply_bytes", counts.ReplyBytes),
            ("flow.network", flow.Network?.Value), ("flow.service", flow.Service?.ToString()), (OutboundSourceName.Otlp, flow.OutboundSource?.ToString()),
            ("flow.verdict", EnumNames.Of(flow.Verdict)), ("flow.policy", flow.EffectiveDecision?.Policy), ("flow.rule", flow.EffectiveDecision?.Rule),
            ("dns.question.name", flow.Lookup?.Name), ("error.type", flow.Lookup?.Error),
            ("flow.tcp.segments", record.Tcp?.Segments), ("flow.tcp.retransmissions", record.Tcp?.Retransmissions),
            ("flow.tcp.round_trip_seconds", record.Tcp?.MeanRoundTrip?.TotalSeconds),
            .. record.Outcomes.Entries().Select(o => ($"flow.outcome.{TrafficOutcomes.NameOf(o.Outcome)}", (object?)o.Attempts.Count)),
        ];
        return [.. all.Where(a => a.Value is not null).Select(a => KeyValuePair.Create(a.Name, a.Value))];

        static (string, object?)[] EndpointAttributes(string side, TrafficEnd end) =>
        [
            ($"{side}.address", end.Address.ToString()), ($"{side}.k8s.namespace.name", end.Namespace), ($"{side}.k8s.pod.name", end.Pod),
            ($"{side}.k8s.workload.name", end.Workload), ($"{side}.k8s.node.name", end.Node?.Value),
        ];
    }
}
