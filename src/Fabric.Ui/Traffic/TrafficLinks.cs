using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Ui.Reach;
using Fabric.Ui.State;

namespace Fabric.Ui.Traffic;

/// <summary>Builds the web UI's links to flow records and to their explanations.</summary>
internal static class TrafficLinks
{
    public const string FlowsPath = "/flows";

    /// <summary>The table of flows with a filter, at the same moment.</summary>
    public static string Flows(ViewState state, TrafficFilter filter) =>
        state.Link(FlowsPath, [(ViewState.SelectionParameter, null), .. filter.ToParameters().Select(p => (p.Name, (string?)p.Value))]);

    /// <summary>The explanation of a record's verdict, at the record's own moment.</summary>
    public static string Why(ViewState state, TrafficRecord record)
    {
        var (from, to) = TrafficFormat.EndpointArguments(record.Flow);
        return state.Link("/reach", (ViewState.SelectionParameter, null), (ViewState.MomentParameter, Rfc3339TimeConverter.Text(record.Last)),
            (ReachQuery.FromParameter, from), (ReachQuery.ToParameter, to), (ReachQuery.ProtocolParameter, record.Flow.ProtocolName),
            (ReachQuery.PortParameter, record.Flow.Port == 0 ? null : TrafficFormat.Number(record.Flow.Port)));
    }
}
