using Fabric.CommandLine;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The queries of <c>fabric explain</c>, which find the events that caused a node's state at a given time.</summary>
internal static class ExplainQuestion
{
    /// <param name="asked">The query as the user wrote it.</param>
    public static async Task<FlowsExplained> FlowAsync(
        NodeHistory history, Moment moment, string asked, FlowQuery query, CancellationToken cancellationToken)
    {
        var past = await history.StateAsync(moment, cancellationToken);
        var found = await new FlowFinder(history).FindAsync(query, past, cancellationToken);
        return new FlowsExplained(asked, found.Findings, found.Others, found.Remark, found.Drift, PastAnswers.AsOf(history, past));
    }

    /// <param name="asked">A pod as NAMESPACE/NAME, a container's id, or the interface's name on the host.</param>
    /// <exception cref="CommandException">The node had no such interface.</exception>
    public static async Task<PortsExplained> PortAsync(NodeHistory history, Moment moment, string asked, CancellationToken cancellationToken)
    {
        var past = await history.StateAsync(moment, cancellationToken);
        var found = await new PortFinder(history).FindAsync(asked, past, cancellationToken);
        return found.IsEmpty
            ? throw new CommandException(ExitCode.Wrong,
                $"this node had no interface of '{asked}' at that time: give NAMESPACE/NAME, a container's id, or the interface's name on the host")
            : new PortsExplained(asked, found, PastAnswers.AsOf(history, past));
    }

    public static async Task<AddressExplained> AddressAsync(NodeHistory history, Moment moment, IpAddress address, CancellationToken cancellationToken)
    {
        var past = await history.StateAsync(moment, cancellationToken);
        return new AddressExplained(
            address, await new AddressCauses(history).ExplainAsync(address, past, cancellationToken), PastAnswers.AsOf(history, past));
    }
}
