using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.History;

namespace Fabric.Cli;

/// <summary><c>fabric explain flow|port|ip|drop</c></summary>
internal sealed class ExplainCommand(CommonOptions common, Action<Command, string[]> example)
{
    private readonly PastQuestion _pastQuery = new(common);

    public static Command Make(CommonOptions common, Action<Command, string[]> example) => new ExplainCommand(common, example).Make();

    private Command Make()
    {
        var explain = new Command("explain", "Shows the events that led to a flow, an interface, an address or a drop, the newest first.")
        {
            Subcommand("flow", ("COOKIE|MATCH", "The flow's cookie, parts of its match, or a line of a dump"), "Shows why a flow is on the bridge.", FlowAsync,
                "fabric explain flow ip,nw_dst=10.244.1.3", "fabric explain flow 0xf300a1b2c3d4e5f6 --at 02:55"),
            Subcommand("port", ("POD|ID|IF", "A pod (NAMESPACE/NAME), a container's id, or an interface on the host"),
                "Shows the events that created or changed a pod's interface.",
                PortAsync, "fabric explain port default/web-0", "fabric explain port fab4f1d3f3b0c5e --at -10m"),
            Subcommand("ip", ("ADDRESS", "An IPv4 or IPv6 address"), "Shows the owner of an address (a pod, a Service or a node), and since when.",
                AddressAsync,
                "fabric explain ip 10.244.1.3"),
        };
        var drop = TraceCommand.MakeExplainDrop(common);
        example(drop, ["fabric explain drop default/web-0 default/db-0 --port 5432", "fabric explain drop default/web-0 10.244.2.7 --at 02:55"]);
        explain.Add(drop);
        return explain;
    }

    private Command Subcommand(string name, (string Name, string Description) argument, string description,
        Func<string, ParseResult, CancellationToken, Task<int>> run, params string[] examples)
    {
        var input = new Argument<string>("what") { HelpName = argument.Name, Description = argument.Description };
        var command = new Command(name, description) { input };
        _pastQuery.AddTo(command, hasMoment: true);
        command.SetAction((parsed, cancellationToken) => run(parsed.GetValue(input)!, parsed, cancellationToken));
        example(command, examples);
        return command;
    }

    private async Task<int> FlowAsync(string input, ParseResult parsed, CancellationToken cancellationToken)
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
        await _pastQuery.AnswerAsync(parsed, (history, moment) => ExplainQuestion.FlowAsync(history, moment, input, query, cancellationToken),
            () => DiagnosticsJson.Default.FlowsExplained, (a, output, now) => new CauseView(output, now).Write(a), cancellationToken);
        return ExitCode.Ok;
    }

    private async Task<int> PortAsync(string input, ParseResult parsed, CancellationToken cancellationToken)
    {
        await _pastQuery.AnswerAsync(parsed, (history, moment) => ExplainQuestion.PortAsync(history, moment, input, cancellationToken),
            () => DiagnosticsJson.Default.PortsExplained, (a, output, now) => new CauseView(output, now).Write(a), cancellationToken, Subject.Of(input));
        return ExitCode.Ok;
    }

    private async Task<int> AddressAsync(string input, ParseResult parsed, CancellationToken cancellationToken)
    {
        var address = IpCommand.Address(input);
        await _pastQuery.AnswerAsync(parsed, (history, moment) => ExplainQuestion.AddressAsync(history, moment, address, cancellationToken),
            () => DiagnosticsJson.Default.AddressExplained, (a, output, now) => new CauseView(output, now).Write(a), cancellationToken, Subject.Of(input));
        return ExitCode.Ok;
    }
}
