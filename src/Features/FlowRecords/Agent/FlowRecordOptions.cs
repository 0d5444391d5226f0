using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;

namespace Fabric.FlowRecords.Agent;

/// <param name="MaxEvents">The number of conntrack events per second above which they are sampled.</param>
public sealed record FlowRecordOptions(bool IsOn, Retention Retention, int MaxEvents, ImmutableArray<FlowExportTarget> Exports)
{
    /// <summary>Whether the TCP sockets and protocol counters of the host and its pods are read.</summary>
    public bool ReadsSockets { get; init; } = true;

    public bool ShowsNamespacesInMetrics { get; init; }

    public static OptionSpec[] Specs =>
    [
        new("flow-records", "on|off", "Record the connections of this node's pods, for fabric observe, the web UI and exports.", "on"),
        new("flow-records-retention", "TIME", "How long flow records are kept.", "7d"),
        new("flow-records-size", "SIZE", "The size above which the oldest flow records are dropped early.", "256MiB"),
        new("flow-records-rate", "N", "The conntrack events per second above which flow records are sampled. A connection has two to six.", "50000"),
        new("flow-records-sockets", "on|off", "Read the pods' and the node's TCP sockets, to record failures after the handshake.", "on"),
        new("metrics-namespaces", "on|off", "Label the traffic metrics with namespaces. Anyone who reaches --metrics-address can read them.", "off"),
        new("flow-export", "URL[,…]", "Where to send flow records: file:///PATH, ipfix://HOST[:PORT], or an OTLP collector's http(s) URL.", ""),
    ];

    internal static FlowRecordOptions Read(OptionValues values)
    {
        var exports = ImmutableArray.CreateBuilder<FlowExportTarget>();
        foreach (var text in values.Raw.Text("flow-export")!.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            try
            {
                exports.Add(FlowExportTarget.Parse(text));
            }
            catch (FormatException e)
            {
                values.Fail("flow-export", e.Message);
            }
        }
        var options = new FlowRecordOptions(
            values.IsOn("flow-records"), values.RetentionOf("flow-records"), values.Number("flow-records-rate", 10, 1_000_000), exports.ToImmutable())
        {
            ReadsSockets = values.IsOn("flow-records-sockets"),
            ShowsNamespacesInMetrics = values.IsOn("metrics-namespaces"),
        };
        if (!options.IsOn && exports.Count > 0)
            values.Fail("flow-export", "there is nothing to export; set --flow-records on");
        return options;
    }
}

public static class FlowRecordOptionsAccess
{
    extension(NodeOptions options)
    {
        /// <summary>Null if flow records are off.</summary>
        public FlowRecordOptions? FlowRecords => options.Get<FlowRecordOptions>() is { IsOn: true } records ? records : null;
    }
}
