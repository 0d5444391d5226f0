using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric ip history ADDRESS</c></summary>
internal static class IpCommand
{
    public static Command Create(CommonOptions common, Action<Command, string[]> setExamples)
    {
        var options = new HistoryOptions();
        var query = new JournalQueryRunner(common, options);
        var argument = new AddressArgument(common, options, NameKinds.Pod);
        var history = new Command("history", "Lists the pods that have had an address, when, and why each released it.");
        argument.AddTo(history);
        query.AddTo(history, hasAtOption: false);
        history.SetAction(async (parsed, cancellationToken) =>
        {
            var address = await argument.ReadAsync(parsed, cancellationToken);
            if (await QuerySeveralNodesAsync(common, options, parsed, address, cancellationToken) is { } owners)
            {
                await ResultPrinter.WriteAsync(common, parsed, owners, () => DiagnosticsJson.Default.IpHistoryResult, WriteClusterResult);
                return ExitCode.Ok;
            }
            await query.RunAsync(parsed,
                async (journal, moment) => new IpHistoryResult(
                    address, await new AddressHistory(journal).ListAllocationsAsync(address, cancellationToken), HistoricalResults.AsOf(journal, moment)),
                () => DiagnosticsJson.Default.IpHistoryResult, Write, cancellationToken, QuerySubject.Of($"{address}"));
            return ExitCode.Ok;
        });
        setExamples(history, ["fabric ip history 10.244.1.3", "fabric ip history 10.244.1.3 --all-nodes"]);
        return new Command("ip", "Shows the history of an address.") { history };
    }

    /// <returns>Null if the caller should query a single node's journal instead.</returns>
    private static async Task<IpHistoryResult?> QuerySeveralNodesAsync(
        CommonOptions common, HistoryOptions options, ParseResult parsed, IpAddress address, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(options.Journals) is not [_, ..] && parsed.GetValue(common.Node) is null
            && await QueryClusterAsync(parsed.GetValue(common.AdminSocket)!, parsed, address, cancellationToken) is { } found)
            return found;
        return parsed.GetValue(common.AllNodes) || options.GetExplicitPaths(parsed) is [_, _, ..]
            ? await IpHistoryQuery.SearchJournalsAsync(
                address, await options.FindAsync(parsed, IpHistoryQuery.FullRange.Since, cancellationToken), cancellationToken)
            : null;
    }

    private static async Task<IpHistoryResult?> QueryClusterAsync(string socket, ParseResult parsed, IpAddress address, CancellationToken cancellationToken)
    {
        try
        {
            using var agent = new AgentClient(socket);
            using var history = await ClusterHistory.OpenAsync(agent, IpHistoryQuery.FullRange, cancellationToken);
            var localJournal = await HistoryOptions.FindAgentJournalAsync(parsed, cancellationToken);
            var result = await IpHistoryQuery.SearchClusterAsync(address, localJournal, agent, history, cancellationToken);
            FetchedJournals.ReportGaps(history.Gaps);
            return result;
        }
        catch (CommandException)
        {
            // This node's journal can be read without its agent.
            return null;
        }
    }

    private static void WriteClusterResult(IpHistoryResult owners, TextOutput output)
    {
        if (owners.Allocations.IsEmpty)
            output.Write($"no pod got or released {owners.Address} in the recorded history; fabric explain ip {owners.Address} shows its current use\n");
        else
            new CauseView(output, DateTimeOffset.UtcNow).Write(owners);
    }

    private static void Write(IpHistoryResult result, TextOutput output, DateTimeOffset now)
    {
        if (result.Allocations.IsEmpty)
            output.Write($"no pod of this node held {result.Address} in the recorded history; fabric explain ip {result.Address} shows its current use\n");
        else
            new CauseView(output, now).Write(result);
    }
}
