using System.CommandLine;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Entities;
using Fabric.History;
using Fabric.Linux;
using Fabric.Linux.State;
using Fabric.Messages;

namespace Fabric.Cli;

internal sealed partial class JournalCommand
{
    /// <summary>A busy agent needs a minute or two to drop a million events.</summary>
    private static readonly TimeSpan CompactTimeout = TimeSpan.FromMinutes(10);

    private Command CreateCompact()
    {
        var keep = new Option<string?>("--keep")
        {
            Description = "Drop events older than this. Default: the agent's --journal-retention, or 7d without an agent", HelpName = "TIME",
        };
        var size = new Option<string?>("--max-size")
        {
            Description = "Drop the oldest events until the journal is no larger than this. Default: the agent's --journal-size, or 512MiB", HelpName = "SIZE",
        };
        var command = new Command("compact",
            "Drops old events now, through the agent if it runs. The current state is never lost.")
        {
            keep, size, _history.Journals,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (age, bytes) = (parsed.GetValue(keep), parsed.GetValue(size));
            var (maxAge, maxBytes) = (Retention.Default.Age, Retention.Default.SizeBytes);
            if (age is not null && !Retention.TryParseAge(age, out maxAge))
                throw new CommandException(ExitCode.Usage, $"--keep '{age}' must be {Retention.AgeRule}");
            if (bytes is not null && !Retention.TryParseSize(bytes, out maxBytes))
                throw new CommandException(ExitCode.Usage, $"--max-size '{bytes}' must be {Retention.SizeRule}");
            HistoryOptions.RequireLocalNode(parsed);
            var path = Path.GetFullPath(await _history.FindOneAsync(parsed, cancellationToken));
            using var fileLock = TryLock(path, out var lockError);
            var result = fileLock is null
                ? await CompactViaAgentAsync(parsed, path, lockError, $"?keep={age}&maxSize={bytes}", cancellationToken)
                : await CompactAsync(path, new Retention(maxAge, maxBytes), cancellationToken);
            await ResultPrinter.WriteAsync(common, parsed, result, () => AdminJson.Default.AdminOperationResult,
                (a, output) => output.Write($"{a.Message}\n"));
            return ExitCode.Ok;
        });
        setExamples(command, ["fabric journal compact --keep 3d --max-size 200MiB"]);
        return command;
    }

    /// <summary>Requests the compaction from the agent that has locked the journal, because only one process may write it.</summary>
    private async Task<AdminOperationResult> CompactViaAgentAsync(
        ParseResult parsed, string path, string lockError, string query, CancellationToken cancellationToken)
    {
        using var agent = common.Connect(parsed);
        var (_, status) = await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken);
        if (status.Journal.Path != path)
        {
            throw new CommandException(ExitCode.Failure, $"{lockError}, and the agent at {parsed.GetValue(common.AdminSocket)} writes {status.Journal.Path}: "
                + "set --admin-socket to the socket of the agent that holds the lock");
        }
        return (await agent.PostAsync(
            AdminPaths.CompactJournal + query, AdminJson.Default.AdminOperationResult, cancellationToken, CompactTimeout)).Answer;
    }

    private static async Task<AdminOperationResult> CompactAsync(string path, Retention retention, CancellationToken cancellationToken)
    {
        NodeState state;
        string node;
        await using (var history = await NodeHistory.OpenAsync(path, cancellationToken))
        {
            var past = await history.StateAtAsync((EventBound?)null, cancellationToken);
            if (past.StopReason is { } stop)
                throw new HistoryException($"{stop}: compact with the version that wrote it, or a newer one");
            (state, node) = (past.State, await NodeNameAsync(history, cancellationToken));
        }
        await using var journal = SqliteNodeJournal.Open(path);
        await journal.SaveSnapshotAsync(NodeStateSnapshot.Of(state), cancellationToken);
        var now = DateTimeOffset.UtcNow;
        var report = await journal.CompactAsync(retention, state.Ordering, ReferencedTextIds.Of(state), now, cancellationToken);
        return new AdminOperationResult(now, new NodeName(node), report.Describe());
    }

    /// <returns>Null if a running process holds the lock; <paramref name="lockError"/> then identifies it.</returns>
    private static FileLock? TryLock(string path, out string lockError)
    {
        lockError = "";
        BundleFormat.RequireJournal(path);
        try
        {
            return FileLock.Acquire(Path.GetDirectoryName(path)!);
        }
        catch (SystemCallException e) when (e.IsTransient)
        {
            lockError = e.Message;
            return null;
        }
        catch (SystemCallException e)
        {
            throw new CommandException(ExitCode.Failure, e.Message, e);
        }
    }
}
