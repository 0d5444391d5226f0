using System.CommandLine;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>A question that one node's journal answers, whether or not its agent runs.</summary>
/// <param name="history">The options of a command that asks other questions too; null: the question's own.</param>
/// <param name="moment">Names the moment there; null: --at does.</param>
internal sealed class PastQuestion(CommonOptions common, HistoryOptions? history = null, Option<string?>? moment = null)
{
    private readonly HistoryOptions _history = history ?? new();

    public void AddTo(Command command, bool hasMoment)
    {
        if (hasMoment)
            command.Add(_history.At);
        command.Add(_history.Journals);
    }

    /// <param name="answer">Gets the moment in question: the newest, unless --at names another one.</param>
    /// <param name="about">Finds the node; without it this one answers.</param>
    /// <param name="write">Shows the answer to people. Its moment and the journal's range are printed after it.</param>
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
