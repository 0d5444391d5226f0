using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric timeline POD</c></summary>
internal sealed class TimelineCommand(CommonOptions common)
{
    private readonly JournalQueryRunner _journalQuery = new(common);
    private readonly Argument<string?> _pod = new("pod")
    {
        HelpName = "POD|ID", Description = "A pod (NAMESPACE/NAME), or a container's id", Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string?> _correlation = new("--correlation")
    {
        Description = "Show one request. Its id is in the details of a CNI error",
        HelpName = "ID",
    };

    public static Command Create(CommonOptions common) => new TimelineCommand(common).Create();

    private Command Create()
    {
        var command = new Command("timeline",
            "Shows how long each step of attaching and detaching a pod took.") { _pod, _correlation };
        _journalQuery.AddTo(command, hasAtOption: false);
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var pod = parsed.GetValue(_pod);
        var correlation = parsed.GetValue(_correlation) is { Length: > 0 } id ? new CorrelationId(id) : (CorrelationId?)null;
        if (pod is null == correlation is null)
            throw new CommandException(ExitCode.Usage, "name either a pod or a request: fabric timeline default/web-0, or --correlation ID");
        await _journalQuery.RunAsync(parsed, async (history, moment) => new PodTimelineResult(pod ?? correlation!.Value.Value, correlation is { } request
            ? await TimelineQuery.ForRequestAsync(history, request, cancellationToken)
            : await TimelineQuery.ForPodAsync(history, pod!, cancellationToken), HistoricalResults.AsOf(history, moment)),
            () => DiagnosticsJson.Default.PodTimelineResult, (a, output, now) => new TimelineView(output, now).Write(a), cancellationToken,
            correlation is null ? QuerySubject.Of(pod!) : QuerySubject.Of(correlation.Value));
        return ExitCode.Ok;
    }
}
