using System.CommandLine;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>A query that is answered from one node's journal, whether or not its agent is running.</summary>
/// <param name="history">Options shared with the command's other queries; null to create new ones.</param>
/// <param name="moment">The option that selects the time; null for --at.</param>
internal sealed class PastQuestion(CommonOptions common, HistoryOptions? history = null, Option<string?>? moment = null)
{
    private readonly HistoryOptions _history = history ?? new();

    public void AddTo(Command command, bool hasMoment)
    {
        if (hasMoment)
            command.Add(_history.At);
        command.Add(_history.Journals);
    }

    /// <param name="answer">Computes the answer for the selected time, which defaults to the newest event.</param>
    /// <param name="about">Determines which node to query; null for the local node.</param>
    /// <param name="write">Prints the answer as text. Its time and the journal's range are printed afterwards.</param>
    public async Task AnswerAsync<T>(ParseResult parsed, Func<NodeHistory, Moment, Task<T>> answer, Func<JsonTypeInfo<T>> json,
        Action<T, TextWriter, DateTimeOffset> write, CancellationToken cancellationToken, params Subject[] about)
        where T : IMomentAnswer
    {
        var now = DateTimeOffset.UtcNow;
        var option = moment ?? _history.At;
        var at = HistoryOptions.Bound(parsed.GetValue(option), option.Name, now);
        await using var journal = await _history.OpenOneAsync(parsed, cancellationToken, about);
        var found = await answer(journal, await journal.MomentAsync(at, cancellationToken));
        await Answer.WriteAsync(common, parsed, found, json, (shown, output) =>
        {
            write(shown, output, now);
            foreach (var line in AsOfLines.Of(shown.AsOf!, now))
                output.Write($"{line}\n");
        });
    }
}
