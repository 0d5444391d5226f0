using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Traces a packet and its reply through the nodes' flow tables.</summary>
internal static class TraceQuery
{
    /// <param name="journals">Must already be replayed to the requested time (<see cref="JournalSet.LoadStateAtAsync"/>).</param>
    /// <returns>Also the nodes that a packet was sent to, but whose journals are not among these.</returns>
    public static async Task<(TraceResult Result, NodeName[] Unvisited)> FollowAsync(
        JournalSet journals, PacketQuery query, PacketEvaluator evaluator, CancellationToken cancellationToken)
    {
        var exchange = await evaluator.TraceAsync(journals.Nodes, query, cancellationToken);
        var outcomes = exchange.EndpointExchanges.Prepend(exchange).SelectMany(each => (PacketOutcome?[])[each.Packet?.Outcome, each.Reply?.Outcome]);
        var unvisited = outcomes.OfType<PacketOutcome.SentToPeer>().Select(sent => sent.Peer).OfType<NodeName>();
        return (await new TraceReport(journals.ByNode).BuildAsync(query, exchange, journals.TracedNodes, evaluator.Name, cancellationToken),
            [.. unvisited.Distinct()]);
    }
}
