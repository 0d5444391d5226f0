using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.History;

namespace Fabric.Cli;

/// <summary><c>fabric explain flow|port|ip|drop</c></summary>
internal sealed class ExplainCommand
{
    private readonly CommonOptions _common;
    private readonly Action<Command, string[]> _setExamples;
    private readonly JournalQueryRunner _journalQuery;
    private readonly Argument<string> _flow = new("COOKIE|MATCH") { Description = "The flow's cookie, parts of its match, or a line of a dump" };
    private readonly NameArgument _port =
        new("POD|ID|IF", "The owner", NameKinds.Pods | NameKinds.Service | NameKinds.Address, "a container's id", "an interface on the host");
    private readonly NamespaceOptions _portNamespaces;
    private readonly AddressArgument _address;

    private ExplainCommand(CommonOptions common, Action<Command, string[]> setExamples)
    {
        var history = new HistoryOptions();
        (_common, _setExamples, _journalQuery) = (common, setExamples, new JournalQueryRunner(common, history));
        _portNamespaces = new NamespaceOptions(common, NamespaceUse.Names);
        _address = new AddressArgument(common, history, NameKinds.Pod | NameKinds.Service | NameKinds.Node);
    }

    public static Command Create(CommonOptions common, Action<Command, string[]> setExamples) => new ExplainCommand(common, setExamples).Create();

    private Command Create()
    {
        var flow = Subcommand("flow", "Shows why a flow is on the bridge.", ExplainFlowAsync,
            "fabric explain flow ip,nw_dst=10.244.1.3", "fabric explain flow 0xf300a1b2c3d4e5f6 --at 02:55");
        flow.Add(_flow);
        var port = Subcommand("port", "Shows the events that created or changed a pod's interface.", ExplainPortAsync,
            "fabric explain port default/web-0", "fabric explain port deploy/web -n shop", "fabric explain port fab4f1d3f3b0c5e --at -10m");
        port.Add(_port);
        _portNamespaces.AddTo(port);
        var ip = Subcommand("ip", "Shows the owner of an address (a pod, a Service or a node), and since when.", ExplainAddressAsync,
            "fabric explain ip 10.244.1.3", "fabric explain ip svc/db -n shop");
        _address.AddTo(ip);
        var drop = TraceCommand.CreateExplainDrop(_common);
        _setExamples(drop, ["fabric explain drop deploy/web svc/db:5432 -n shop", "fabric explain drop default/web-0 10.244.2.7 --at 02:55"]);
        return new Command("explain", "Shows the events that led to a flow, an interface, an address or a drop, the newest first.") { flow, port, ip, drop };
    }

    private Command Subcommand(string name, string description, Func<ParseResult, CancellationToken, Task<int>> run, params string[] examples)
    {
        var command = new Command(name, description);
        _journalQuery.AddTo(command, hasAtOption: true);
        command.SetAction(run);
        _setExamples(command, examples);
        return command;
    }

    private async Task<int> ExplainFlowAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var input = parsed.GetValue(_flow)!;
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

    private async Task<int> ExplainPortAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var selection = _portNamespaces.Read(parsed).ReadSubject(parsed, _port)!;
        await _journalQuery.RunForPodsAsync<PortFinding, ExplainPortResult>(parsed, selection, prefersCurrent: true,
            async (history, moment, subject) =>
            {
                var result = await ExplainQuery.PortAsync(history, moment, subject, cancellationToken);
                return (result.Ports, result.AsOf);
            },
            (ports, asOf) => new ExplainPortResult(selection.Text, ports, asOf),
            () => DiagnosticsJson.Default.ExplainPortResult, (a, output, now) => new CauseView(output, now).Write(a), cancellationToken);
        return ExitCode.Ok;
    }

    private async Task<int> ExplainAddressAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var address = await _address.ReadAsync(parsed, cancellationToken);
        await _journalQuery.RunAsync(parsed, (history, moment) => ExplainQuery.AddressAsync(history, moment, address, cancellationToken),
            () => DiagnosticsJson.Default.ExplainAddressResult, (a, output, now) => new CauseView(output, now).Write(a),
            cancellationToken, QuerySubject.Of($"{address}"));
        return ExitCode.Ok;
    }
}
