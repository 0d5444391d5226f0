using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Linux;

namespace Fabric.Cli;

/// <summary><c>fabric ui</c></summary>
/// <remarks>
/// The web UI is a separate program, fabric-ui, in the same directory. It needs ASP.NET Core, which would slow the startup of every other command. It
/// replaces this process through exec, with the same arguments.
/// </remarks>
internal sealed class UiCommand(CommonOptions common, Func<UiRequest, CancellationToken, Task<int>>? serveUi)
{
    /// <summary>If this port is in use, a free one is chosen.</summary>
    public const int DefaultPort = 9444;

    public const string Name = "ui";

    private const string Program = "fabric-ui";

    private readonly HistoryOptions _history = new();
    private readonly Option<int?> _port = new("--port")
    {
        Description = $"The port on this machine's loopback address. Default: {DefaultPort}, or a free one if that is taken",
        HelpName = "PORT",
    };

    private readonly Option<string> _since = new("--since")
    {
        Description = "Fetch other nodes' events since this time: 1h ago, 02:30, 2026-05-04T03:02:01Z",
        HelpName = "WHEN",
        DefaultValueFactory = _ => "1d",
    };

    public static Command Create(CommonOptions common, Func<UiRequest, CancellationToken, Task<int>>? serveUi) => new UiCommand(common, serveUi).Create();

    private Command Create()
    {
        var command = new Command(Name, "Serves the web UI on this machine's loopback address, until Ctrl-C.")
        {
            _history.Journals, _since, _port,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_port) is < 1 or > ushort.MaxValue)
            throw new CommandException(ExitCode.Usage, $"--port {parsed.GetValue(_port)}: a port is a number from 1 to {ushort.MaxValue}");
        var since = HistoryOptions.ParseBound(parsed.GetValue(_since), _since.Name, DateTimeOffset.UtcNow)!.Time
            ?? throw new CommandException(ExitCode.Usage, $"--since {parsed.GetValue(_since)} is the number of an event in one journal: give a time");
        return serveUi is null
            ? throw ExecUiProgram()
            : serveUi(new UiRequest(parsed.GetValue(common.AdminSocket)!, parsed.GetValue(_history.Journals) is { Length: > 0 } given ? given : null,
                _history.GetExplicitPaths(parsed) is [var named] ? named : null, since, parsed.GetValue(_port)), cancellationToken);
    }

    /// <returns>The error. On success, the method does not return.</returns>
    public static CommandException ExecUiProgram()
    {
        var program = Path.Combine(Path.GetDirectoryName(Environment.ProcessPath)!, Program);
        // Preserve argv[0], because kubectl-fabric behaves differently from fabric.
        var arguments = File.ReadAllText("/proc/self/cmdline").Split('\0')[..^1];
        ProgressLine.End();
        return new CommandException(ExitCode.Failure, $"{program} can't be started: {ProcessImage.Replace(program, arguments)}");
    }
}

/// <summary>The parsed options of <c>fabric ui</c>.</summary>
/// <param name="Journals">Null to fetch the journals from the agent's cluster.</param>
/// <param name="LocalJournal">This node's journal, if the environment names one.</param>
/// <param name="Since">The start of the history that is fetched from other nodes.</param>
/// <param name="Port">Null for the default port, or any free port if that is in use.</param>
internal sealed record UiRequest(string AdminSocket, string[]? Journals, string? LocalJournal, DateTimeOffset Since, int? Port);
