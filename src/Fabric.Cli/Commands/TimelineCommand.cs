using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric timeline POD</c></summary>
internal sealed class TimelineCommand(CommonOptions common)
{
    private readonly JournalQueryRunner _journalQuery = new(common);
    private readonly NameArgument _pod = new("POD|ID", "What was attached", NameKinds.Pods | NameKinds.Service | NameKinds.Address, "a container's id")
    {
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Names);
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
        _namespaces.AddTo(command);
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var pod = _namespaces.Read(parsed).ReadSubject(parsed, _pod);
        var correlation = parsed.GetValue(_correlation) is { Length: > 0 } id ? new CorrelationId(id) : (CorrelationId?)null;
        if (pod is null == correlation is null)
            throw new CommandException(ExitCode.Usage, "name either a pod or a request: fabric timeline default/web-0, or --correlation ID");
        if (correlation is { } request)
        {
            await _journalQuery.RunAsync(parsed, async (history, moment) => new PodTimelineResult(
                    request.Value, await TimelineQuery.ForRequestAsync(history, request, cancellationToken), HistoricalResults.AsOf(history, moment)),
                () => DiagnosticsJson.Default.PodTimelineResult, Write, cancellationToken, QuerySubject.Of(request));
            return ExitCode.Ok;
        }
        await _journalQuery.RunForPodsAsync<TimelineAttempt, PodTimelineResult>(parsed, pod!, prefersCurrent: false,
            async (history, moment, subject) => (await TimelineQuery.ForPodAsync(history, subject, cancellationToken), HistoricalResults.AsOf(history, moment)),
            (attempts, asOf) => new PodTimelineResult(pod!.Text, [.. attempts.OrderBy(attempt => attempt.Began)], asOf),
            () => DiagnosticsJson.Default.PodTimelineResult, Write, cancellationToken);
        return ExitCode.Ok;
    }

    private static void Write(PodTimelineResult result, TextOutput output, DateTimeOffset now) => new TimelineView(output, now).Write(result);
}
