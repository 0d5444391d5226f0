using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;

namespace Fabric.Cli;

/// <summary><c>fabric why SRC DST --since 1h</c>, and <c>fabric why ADDRESS</c>, which is <c>fabric explain ip ADDRESS</c>.</summary>
internal sealed class WhyCommand(CommonOptions common)
{
    private readonly HistoryOptions _history = new();
    private readonly PacketOptions _packet = new(mayBeAlone: true);
    private readonly Option<string> _since = new("--since")
    {
        Description = "The start of the time range: 1h ago, 02:30, 2026-05-04T03:02:01Z or event #1234",
        HelpName = "WHEN",
        DefaultValueFactory = _ => "1h",
    };
    private readonly Option<string?> _until = new("--until") { Description = "The end of the time range. Default: now", HelpName = "WHEN" };
    private readonly Option<bool> _noConfirm = new("--no-confirm")
    {
        Description = "Don't confirm each change with a private Open vSwitch; this is faster",
    };

    public static Command Make(CommonOptions common) => new WhyCommand(common).Make();

    private Command Make()
    {
        var command = new Command("why",
            "Shows the events that made a packet arrive or be dropped, with their causes and remedies. Exit code 1: it gets no reply at the end of the range. "
            + "With a single address, it shows that address's owner.")
        {
            _since, _until, _history.Journals, _noConfirm,
        };
        _packet.AddTo(command);
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (_packet.Alone(parsed) is { } alone)
            return await ExplainCommand.AddressAsync(new PastQuestion(common, _history, _until), alone, parsed, cancellationToken);
        var question = _packet.Question(parsed);
        var now = DateTimeOffset.UtcNow;
        var since = HistoryOptions.Bound(parsed.GetValue(_since), _since.Name, now)!;
        var until = HistoryOptions.Bound(parsed.GetValue(_until), _until.Name, now);
        await using var journals = await JournalSet.OpenAsync(
            await _history.FindAsync(parsed, since.Time, cancellationToken, Subject.Of(question)), cancellationToken);
        var why = await WhyQuestion.AskAsync(journals, question, since, until, cancellationToken);
        var answer = parsed.GetValue(_noConfirm)
            ? await why.AnswerAsync(cancellationToken)
            : await why.ConfirmAsync(ProgressLine.Interrupt, cancellationToken);
        await Answer.WriteAsync(common, parsed, answer, () => DiagnosticsJson.Default.WhyAnswer,
            (a, output) => WhyView.Write(a, parsed.GetValue(common.AllNodes), output));
        return answer.IsAnswered ? ExitCode.Ok : ExitCode.Wrong;
    }
}
