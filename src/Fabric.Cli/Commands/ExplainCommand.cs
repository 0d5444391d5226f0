using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.History;

namespace Fabric.Cli;

/// <summary><c>fabric explain flow|port|ip|drop</c></summary>
internal sealed class ExplainCommand(CommonOptions common, Action<Command, string[]> setExamples)
{
    private readonly JournalQueryRunner _journalQuery = new(common);

    public static Command Create(CommonOptions common, Action<Command, string[]> setExamples) => new ExplainCommand(common, setExamples).Create();

    private Command Create()
    {
        var explain = new Command("explain", "Shows the events that led to a flow, an interface, an address or a drop, the newest first.")
        {
            Subcommand("flow", ("COOKIE|MATCH", "The flow's cookie, parts of its match, or a line of a dump"),
                "Shows why a flow is on the bridge.", ExplainFlowAsync,
                "fabric explain flow ip,nw_dst=10.244.1.3", "fabric explain flow 0xf300a1b2c3d4e5f6 --at 02:55"),
            Subcommand("port", ("POD|ID|IF", "A pod (NAMESPACE/NAME), a container's id, or an interface on the host"),
                "Shows the events that created or changed a pod's interface.",
                ExplainPortAsync, "fabric explain port default/web-0", "fabric explain port fab4f1d3f3b0c5e --at -10m"),
            Subcommand("ip", ("ADDRESS", "An IPv4 or IPv6 address"), "Shows the owner of an address (a pod, a Service or a node), and since when.",
                ExplainAddressAsync,
                "fabric explain ip 10.244.1.3"),
        };
        var drop = TraceCommand.CreateExplainDrop(common);
        setExamples(drop, ["fabric explain drop default/web-0 default/db-0 --port 5432", "fabric explain drop default/web-0 10.244.2.7 --at 02:55"]);
        explain.Add(drop);
        return explain;
    }

    private Command Subcommand(string name, (string Name, string Description) argument, string description,
        Func<string, ParseResult, CancellationToken, Task<int>> run, params string[] examples)
    {
        var input = new Argument<string>("what") { HelpName = argument.Name, Description = argument.Description };
        var command = new Command(name, description) { input };
        _journalQuery.AddTo(command, hasAtOption: true);
        command.SetAction((parsed, cancellationToken) => run(parsed.GetValue(input)!, parsed, cancellationToken));
        setExamples(command, examples);
        return command;
    }

    private async Task<int> ExplainFlowAsync(string input, ParseResult parsed, CancellationToken cancellationToken)
    {
        FlowQuery query;
        try
        {
            query = FlowQuery.Parse(input);
        }
        catch (FormatException e)
        {
            throw new CommandException(ExitCode.Usage, $"'{input}' does not name a flow: {e.Message}", e);
        }
        await _journalQuery.RunAsync(parsed, (history, moment) => ExplainQuery.FlowAsync(history, moment, input, query, cancellationToken),
            () => DiagnosticsJson.Default.ExplainFlowResult, (a, output, now) => new CauseView(output, now).Write(a), cancellationToken);
        return ExitCode.Ok;
    }

    private async Task<int> ExplainPortAsync(string input, ParseResult parsed, CancellationToken cancellationToken)
    {
        await _journalQuery.RunAsync(parsed, (history, moment) => ExplainQuery.PortAsync(history, moment, input, cancellationToken),
            () => DiagnosticsJson.Default.ExplainPortResult, (a, output, now) => new CauseView(output, now).Write(a),
            cancellationToken, QuerySubject.Of(input));
        return ExitCode.Ok;
    }

    private async Task<int> ExplainAddressAsync(string input, ParseResult parsed, CancellationToken cancellationToken)
    {
        var address = IpCommand.ParseAddress(input);
        await _journalQuery.RunAsync(parsed, (history, moment) => ExplainQuery.AddressAsync(history, moment, address, cancellationToken),
            () => DiagnosticsJson.Default.ExplainAddressResult, (a, output, now) => new CauseView(output, now).Write(a),
            cancellationToken, QuerySubject.Of(input));
        return ExitCode.Ok;
    }
}
