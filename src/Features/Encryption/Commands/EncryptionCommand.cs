using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;

namespace Fabric.Encryption;

/// <summary><c>fabric encryption rotate|report</c></summary>
internal sealed class EncryptionCommand(CommandTree tree)
{
    private readonly HistoryOptions _history = new()
    {
        Journals = { Description = "A node's journal, or a copy of it; give one for each node. Default: the journals of all agents" },
    };

    private readonly Option<string> _since = new("--since")
    {
        Description = "The period's start, such as 7d or 2026-05-04", HelpName = "WHEN", DefaultValueFactory = _ => "24h",
    };

    private readonly Option<string?> _until = new("--until")
    {
        Description = "The period's end. Default: now, or the end of the --journal files", HelpName = "WHEN",
    };

    public Command Create()
    {
        var command = new Command("encryption", "Rotates WireGuard keys, and reports what was encrypted. fabric mesh shows the present state.")
        {
            CreateRotateCommand(), CreateReportCommand(),
        };
        tree.SetExamples(command, ["fabric encryption rotate --all", "fabric encryption report --since 7d"]);
        return command;
    }

    private Command CreateRotateCommand()
    {
        var node = new Argument<string?>("NAME") { Description = "The node, as in fabric members: NAME or node/NAME", Arity = ArgumentArity.ZeroOrOne };
        var all = new Option<bool>("--all") { Description = "Rotate the keys of all nodes" };
        var rotate = OperationCommand.Create(tree, "rotate", "Replaces a node's WireGuard key. No packet is lost.", EncryptionFeature.RotatePath,
            parsed => parsed.GetValue(node) is null != parsed.GetValue(all)
                ? throw new CommandException(ExitCode.Usage, "name either a node or --all")
                : [("node", parsed.GetValue(node) is { } name ? CommonOptions.WithoutNodeKind(name) : null), ("all", parsed.GetValue(all) ? "true" : null)],
            "fabric encryption rotate node-c", "fabric encryption rotate --all");
        rotate.Add(node);
        rotate.Add(all);
        return rotate;
    }

    private Command CreateReportCommand()
    {
        var report = new Command("report",
            "Reads all nodes' journals, and says which pairs of nodes refused plaintext, with which keys. "
            + $"Exit code {ExitCode.Failure}: there are gaps, or no pairs.")
        {
            _since, _until, _history.Journals,
        };
        report.SetAction(ReportAsync);
        tree.SetExamples(report, ["fabric encryption report", "fabric encryption report --since 2026-05-01 --until 2026-05-04 -o json",
            "fabric encryption report --until 1h --journal node-a.db --journal node-b.db"]);
        return report;
    }

    private async Task<int> ReportAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var now = DateTimeOffset.UtcNow;
        var (from, until) = (TimeOf(parsed.GetValue(_since), _since.Name, now)!.Value, TimeOf(parsed.GetValue(_until), _until.Name, now));
        var hasFiles = parsed.GetValue(_history.Journals) is { Length: > 0 };
        await using var journals = await JournalSet.OpenAsync(await PathsAsync(parsed, hasFiles, from, cancellationToken), cancellationToken);
        var to = until < now ? until.Value : hasFiles ? journals.Histories.Max(history => history.Extent.LastTime!.Value) : now;
        if (from >= to)
            throw new CommandException(ExitCode.Usage, $"the period is empty: it ends at {Humanize.Time(to, now)}, so give an earlier {_since.Name}");
        var evidence = new List<EncryptionEvidence>();
        foreach (var history in journals.Histories)
        {
            var next = await EncryptionEvidence.ReadAsync(history, from, to, isCurrent: !hasFiles, cancellationToken);
            evidence.Add(evidence.Exists(other => other.Node == next.Node)
                ? throw new CommandException(ExitCode.Usage, $"{history.Path} is a second journal of {next.Node}: give one for each node") : next);
        }
        var report = EncryptionReport.Of(evidence, from, to);
        await ResultPrinter.WriteAsync(tree.Common, parsed, report, () => EncryptionResultJson.Default.EncryptionReport,
            (r, output) => EncryptionView.Write(r, parsed.GetValue(tree.Common.Verbose), now, output));
        return report.IsComplete ? ExitCode.Ok : ExitCode.Failure;
    }

    private async Task<string[]> PathsAsync(ParseResult parsed, bool hasFiles, DateTimeOffset since, CancellationToken cancellationToken)
    {
        if (hasFiles)
            return await _history.FindAsync(parsed, since, cancellationToken);
        using var agent = new AgentClient(parsed.GetValue(tree.Common.AdminSocket)!);
        // The report assumes that a fetched journal is complete up to now, which is false for a dead node's archived journal.
        return await FetchedJournals.FetchAsync(
            agent, FetchedJournals.SelectedNodes(parsed), new HistoryRange(since) { UsesArchive = false }, cancellationToken);
    }

    private static DateTimeOffset? TimeOf(string? text, string option, DateTimeOffset now) =>
        HistoryOptions.ParseBound(text, option, now) is not { } bound ? null
        : bound.Time ?? throw new CommandException(ExitCode.Usage, $"{option} {text} is the number of an event in one journal: give a time");
}
