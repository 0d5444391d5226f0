using Fabric.CommandLine;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The queries of <c>fabric explain</c>, which find the events that caused a node's state at a given time.</summary>
internal static class ExplainQuery
{
    /// <param name="input">The query as the user wrote it.</param>
    public static async Task<ExplainFlowResult> FlowAsync(
        NodeHistory history, Moment moment, string input, FlowQuery query, CancellationToken cancellationToken)
    {
        var past = await history.StateAtAsync(moment, cancellationToken);
        var found = await new FlowFinder(history).FindAsync(query, past, cancellationToken);
        return new ExplainFlowResult(input, found.Findings, found.OmittedCount, found.Remark, found.Drift, HistoricalResults.AsOf(history, past));
    }

    /// <param name="input">A pod as NAMESPACE/NAME, a container's id, or the interface's name on the host.</param>
    /// <exception cref="CommandException">The node had no such interface.</exception>
    public static async Task<ExplainPortResult> PortAsync(NodeHistory history, Moment moment, string input, CancellationToken cancellationToken)
    {
        var past = await history.StateAtAsync(moment, cancellationToken);
        var found = await new PortFinder(history).FindAsync(input, past, cancellationToken);
        return found.IsEmpty
            ? throw new CommandException(ExitCode.Failure,
                $"this node had no interface of '{input}' at that time: name a pod, a workload, a container's id, or an interface on the host")
            {
                IsNotFound = true,
            }
            : new ExplainPortResult(input, found, HistoricalResults.AsOf(history, past));
    }

    public static async Task<ExplainAddressResult> AddressAsync(NodeHistory history, Moment moment, IpAddress address, CancellationToken cancellationToken)
    {
        var past = await history.StateAtAsync(moment, cancellationToken);
        return new ExplainAddressResult(
            address, await new AddressCauses(history).ExplainAsync(address, past, cancellationToken), HistoricalResults.AsOf(history, past));
    }
}
