using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric diff WHEN [WHEN]</c>: compares a node's state at two times, from its journal.</summary>
internal sealed class DiffCommand(CommonOptions common)
{
    private readonly HistoryOptions _history = new();
    private readonly Argument<string> _from = new("FROM") { Description = "The first moment: 02:50, -10m, 2026-05-04T03:02:01Z, or #1234 for the state after that event" };
    private readonly Argument<string?> _to = new("TO")
    {
        Description = "The second moment. Default: the newest in the journal",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string?> _pod = new("--pod") { Description = "Show only this pod's port, addresses and flows", HelpName = "NAMESPACE/NAME" };
    private readonly Option<string?> _node = new("--node") { Description = "Show only this other node and the flows to its pods", HelpName = "NAME" };
    private readonly Option<bool> _flows = new("--flows") { Description = "Show only flows" };

    public static Command Create(CommonOptions common) => new DiffCommand(common).Create();

    private Command Create()
    {
        var command = new Command("diff", "Shows what changed between two moments, and why.")
        {
            _from, _to, _pod, _node, _flows, _history.Journals,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var now = DateTimeOffset.UtcNow;
        var from = HistoryOptions.ParseBound(parsed.GetValue(_from), _from.Name, now)!;
        var to = HistoryOptions.ParseBound(parsed.GetValue(_to), _to.Name, now);
        NodeName? node = parsed.GetValue(_node) is not { } name ? null
            : NodeName.TryParse(name, null, out var nodeName) ? nodeName
            : throw new CommandException(ExitCode.Usage, $"--node '{name}' is not a valid node name: {NodeName.Validate(name)}");
        await using var history = await _history.OpenOneAsync(parsed, cancellationToken);
        var result = await NodeDifference.ComputeAsync(
            history, from, to, new DiffScope(parsed.GetValue(_pod), node, parsed.GetValue(_flows)), cancellationToken);
        await using var output = StdoutStream.Buffered();
        if (common.IsJson(parsed))
            output.Write($"{JsonSerializer.Serialize(result, AdminJson.Default.DiffResult)}\n");
        else
            DiffView.Write(result, output, now);
        return ExitCode.Ok;
    }
}
