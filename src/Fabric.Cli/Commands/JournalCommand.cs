using System.CommandLine;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric journal info|check|export|import|compact</c></summary>
internal sealed partial class JournalCommand(CommonOptions common, Action<Command, string[]> setExamples)
{
    private const string StandardOutput = "-";

    private readonly HistoryOptions _history = new();

    public static Command Create(CommonOptions common, Action<Command, string[]> setExamples) => new JournalCommand(common, setExamples).Create();

    private Command Create()
    {
        var journal = new Command("journal", "Inspects, checks, copies and compacts the node's journal.")
        {
            CreateInfo(), CreateCheck(), CreateExport(), CreateImport(), CreateCompact(),
        };
        setExamples(journal, ["fabric journal info", "fabric journal export --since -2h --redact"]);
        return journal;
    }

    private Command CreateInfo()
    {
        var command = new Command("info", "Shows the journal's size, time span, gaps and retention, and its events by day and kind.") { _history.Journals };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var history = await _history.OpenOneAsync(parsed, cancellationToken);
            var summary = await history.SummarizeAsync(cancellationToken);
            var info = new JournalInfo(history.Path, summary, await history.ListGapsAsync(cancellationToken));
            await ResultPrinter.WriteAsync(common, parsed, info, () => DiagnosticsJson.Default.JournalInfo,
                (i, output) => JournalView.WriteInfo(i, DateTimeOffset.UtcNow, output));
            return ExitCode.Ok;
        });
        setExamples(command, ["fabric journal info", "fabric journal info --journal /tmp/node-b/journal.db -o json | jq .journal.days"]);
        return command;
    }

    private Command CreateCheck()
    {
        var command = new Command("check", "Checks every record's checksum, and lists damaged records. Exit code 1: damage was found.")
        {
            _history.Journals,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            // Checking a downloaded copy would not detect damage in the original file.
            HistoryOptions.RequireLocalNode(parsed);
            var path = await _history.FindOneAsync(parsed, cancellationToken);
            BundleFormat.RequireJournal(path);
            var (events, findings) = JournalCheck.Run(path, cancellationToken);
            await ResultPrinter.WriteAsync(common, parsed, new JournalCheckResult(path, findings.IsEmpty, events, findings),
                () => DiagnosticsJson.Default.JournalCheckResult, JournalView.WriteCheckResult);
            return findings.IsEmpty ? ExitCode.Ok : ExitCode.Failure;
        });
        setExamples(command, ["fabric journal check", "fabric journal check --journal journal.db.damaged-20260504T030201000Z"]);
        return command;
    }

    private Command CreateExport()
    {
        var bundle = new Argument<string?>("BUNDLE")
        {
            Description = $"The file to write; - is standard output, for a container that has no file system of its own. Default: NODE-TIME{JournalBundle.Extension}",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var since = new Option<string?>("--since") { Description = "Export events from this time on, with the state at that time", HelpName = "WHEN" };
        var until = new Option<string?>("--until") { Description = "Export events up to this time", HelpName = "WHEN" };
        var redact = new Option<bool>("--redact")
        {
            Description = "Replace the names of pods, Services, namespaces and nodes, container ids and addresses with consistent pseudonyms",
        };
        var secret = new Option<string?>("--redact-key")
        {
            Description = "Bundles exported with the same key have the same replacements. Keep the key secret", HelpName = "TEXT",
        };
        var command = new Command("export", "Writes the journal or a part of it to one file, which other machines can read.")
        {
            bundle, since, until, redact, secret, _history.Journals,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var now = DateTimeOffset.UtcNow;
            var from = HistoryOptions.ParseBound(parsed.GetValue(since), "--since", now);
            var to = HistoryOptions.ParseBound(parsed.GetValue(until), "--until", now);
            var isRedacted = parsed.GetValue(redact) || parsed.GetValue(secret) is not null;
            await using var history = await _history.OpenOneAsync(parsed, cancellationToken);
            var redaction = isRedacted ? Redaction.WithKey(parsed.GetValue(secret)) : null;
            if (parsed.GetValue(bundle) == StandardOutput)
                return await WriteBundleAsync(history, from, to, redaction, cancellationToken);
            var file = parsed.GetValue(bundle) ?? $"{(isRedacted ? "node" : await NodeNameAsync(history, cancellationToken))}-"
                + $"{now:yyyyMMdd'T'HHmmss'Z'}{JournalBundle.Extension}";
            var (first, last, missing) = await JournalBundle.ExportAsync(history, file, from, to, redaction, cancellationToken);
            ReportMissing(missing);
            await ResultPrinter.WriteAsync(common, parsed, new JournalExportResult(file, new FileInfo(file).Length, first, last, isRedacted),
                () => DiagnosticsJson.Default.JournalExportResult, (exported, output) => output.Write(
                    $"{exported.Bundle}: events #{exported.FirstOrdering} to #{exported.LastOrdering}{(exported.IsRedacted ? ", redacted" : "")}, "
                    + $"{Humanize.Bytes(exported.SizeBytes)}\nto read it on another machine: fabric journal import {Path.GetFileName(exported.Bundle)} DIR\n"));
            return ExitCode.Ok;
        });
        setExamples(command, ["fabric journal export incident.gz --since 02:30 --until 03:15 --redact", "kubectl fabric journal export - >incident.gz"]);
        return command;
    }

    private static async Task<int> WriteBundleAsync(
        NodeHistory history, EventBound? since, EventBound? until, Redaction? redaction, CancellationToken cancellationToken)
    {
        var folder = Directory.CreateTempSubdirectory("fabric-");
        try
        {
            var file = Path.Combine(folder.FullName, "bundle");
            ReportMissing((await JournalBundle.ExportAsync(history, file, since, until, redaction, cancellationToken)).Missing);
            await using var exported = File.OpenRead(file);
            await using var output = Console.OpenStandardOutput();
            await exported.CopyToAsync(output, cancellationToken);
            return ExitCode.Ok;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private Command CreateImport()
    {
        var bundle = new Argument<string>("BUNDLE") { Description = "A file that fabric journal export has written" };
        var folder = new Argument<string>("DIR") { Description = "The folder for the journal; it is created if it does not exist" };
        var command = new Command("import", "Unpacks and checks a bundle. Exit code 1: the bundle is damaged.") { bundle, folder };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var path = await JournalBundle.UnpackAsync(parsed.GetValue(bundle)!, parsed.GetValue(folder)!, cancellationToken);
            var (_, findings) = JournalCheck.Run(path, cancellationToken);
            var result = new JournalImportResult(path, findings);
            await ResultPrinter.WriteAsync(common, parsed, result, () => DiagnosticsJson.Default.JournalImportResult, (imported, output) =>
            {
                if (!imported.Findings.IsEmpty)
                    JournalView.WriteFindings(imported.Path, imported.Findings, output);
                output.Write($"export {HistoryOptions.JournalVariable}={Path.GetFullPath(imported.Path)}   # or --journal with each command\n");
            });
            return findings.IsEmpty ? ExitCode.Ok : ExitCode.Failure;
        });
        setExamples(command, [$"fabric journal import incident{JournalBundle.Extension} /tmp/incident"]);
        return command;
    }

    private static async Task<string> NodeNameAsync(NodeHistory history, CancellationToken cancellationToken)
    {
        await foreach (var e in history.ReadEventsAsync(history.Extent.LastOrdering, history.Extent.LastOrdering, cancellationToken))
            return e.Envelope.CommitId.Writer;
        return "node";
    }

    private static void ReportMissing(IEnumerable<string> missing)
    {
        foreach (var warning in missing)
            ProgressLine.WriteMessage($"fabric: {warning}");
    }
}
