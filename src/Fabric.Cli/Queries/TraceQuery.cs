using Fabric.CommandLine.Sources;
using Fabric.History;

namespace Fabric.Cli;

/// <summary>Traces a packet and its reply through the nodes' flow tables.</summary>
internal static class TraceQuery
{
    /// <param name="journals">Must already be replayed to the requested time (<see cref="JournalSet.LoadStateAtAsync"/>).</param>
    public static async Task<TraceResult> RunAsync(JournalSet journals, PacketQuery query, PacketEvaluator evaluator, CancellationToken cancellationToken)
    {
        var exchange = await evaluator.TraceAsync(journals.Nodes, query, cancellationToken);
        return await new TraceReport(journals.ByNode).BuildAsync(query, exchange, journals.TracedNodes, evaluator.Name, cancellationToken);
    }
}
