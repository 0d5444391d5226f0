using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric verify</c></summary>
/// <remarks>The command inspects the local node directly, so it works without an agent. A remote node is inspected by its agent.</remarks>
internal sealed class VerifyCommand(CommonOptions common)
{
    private readonly HistoryOptions _history = new();

    private readonly SwitchOptions _switch = new();

    public static Command Create(CommonOptions common) => new VerifyCommand(common).Create();

    private Command Create()
    {
        var command = new Command("verify",
            "Compares Open vSwitch and the kernel with the journal, and lists every difference. Exit code 1: they differ.")
        {
            _switch.Database, _switch.RunDirectory, _history.Journals,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (FetchedJournals.AreRequested(parsed) || HistoryOptions.IsAgentRemote(parsed))
            {
                RejectLocalOptions(parsed);
                return await NodeQuery.QueryAndPrintAsync(common, parsed, AdminPaths.Verification, AdminJson.Default.Verification,
                    VerificationView.Write, ExitCodeOf, cancellationToken);
            }
            var verifier = new Verifier(await _history.FindOneAsync(parsed, cancellationToken),
                parsed.GetValue(_switch.Database)!, parsed.GetValue(_switch.RunDirectory)!, TimeProvider.System);
            var verification = await verifier.VerifyAsync(cancellationToken);
            await using var output = StdoutStream.Buffered();
            if (common.IsJson(parsed))
                output.Write($"{JsonSerializer.Serialize(verification, AdminJson.Default.Verification)}\n");
            else
                VerificationView.Write(verification, output);
            return ExitCodeOf(verification);
        });
        return command;
    }

    private static int ExitCodeOf(Verification verification) => verification.Differences.IsEmpty ? ExitCode.Ok : ExitCode.Failure;

    /// <exception cref="CommandException">An option was given that applies only to the local machine.</exception>
    private void RejectLocalOptions(ParseResult parsed)
    {
        foreach (var option in new Option[] { _switch.Database, _switch.RunDirectory, _history.Journals })
        {
            if (parsed.GetResult(option) is { Implicit: false })
                throw new CommandException(ExitCode.Usage, $"{option.Name} applies only to this machine: leave it out with --node and --all-nodes");
        }
    }
}
