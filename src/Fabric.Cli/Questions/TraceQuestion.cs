using Fabric.CommandLine.Sources;
using Fabric.History;

namespace Fabric.Cli;

/// <summary>Traces a packet and its reply through the nodes' flow tables.</summary>
internal static class TraceQuestion
{
    /// <param name="journals">Must already be replayed to the requested time (<see cref="JournalSet.GoToAsync"/>).</param>
    public static async Task<TraceAnswer> AskAsync(JournalSet journals, PacketQuery question, PacketEvaluator evaluator, CancellationToken cancellationToken)
    {
        var exchange = await evaluator.AskAsync(journals.Nodes, question, cancellationToken);
        return await new TraceReport(journals.ByNode).OfAsync(question, exchange, journals.Traced, evaluator.Name, cancellationToken);
    }
}
