using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>A query about the node's state. The agent answers for the present, and a journal for any time that it covers.</summary>
/// <param name="path">The request path on the agent's admin socket.</param>
/// <param name="past">Answers from a journal.</param>
/// <param name="write">Writes either answer as human-readable text.</param>
public sealed class StateCommand<T>(CommonOptions common, string path, Func<JsonTypeInfo<T>> json,
    Func<PastAnswers, ParseResult, CancellationToken, Task<T>> past, Action<T, ParseResult, TextWriter> write)
    where T : IMomentAnswer
{
    private readonly HistoryOptions _history = new();

    /// <summary>The prefix of lines that are not part of the table.</summary>
    public string Remark { get; init; } = "";

    /// <summary>The query string for the agent.</summary>
    public Func<ParseResult, string> Query { get; init; } = _ => "";

    /// <summary>Selects the requested part of the answer; null selects all of it.</summary>
    public Func<ParseResult, T, T>? Select { get; init; }

    public Command Make(string name, string promise, params Option[] options)
    {
        var command = new Command(name, promise) { _history.At, _history.Journals };
        foreach (var option in options)
            command.Add(option);
        command.SetAction(RunAsync);
        return command;
    }

    public bool IsOfThePast(ParseResult parsed) => _history.AreIn(parsed);

    public async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (!IsOfThePast(parsed))
        {
            return await NodeQuery.AskAsync(common, parsed, path + Query(parsed), json(),
                (answer, output) => write(answer, parsed, output), null, cancellationToken, Remark, Select is null ? null : answer => Select(parsed, answer));
        }
        var at = HistoryOptions.Bound(parsed.GetValue(_history.At), _history.At.Name, DateTimeOffset.UtcNow);
        await using var history = await _history.OpenOneAsync(parsed, cancellationToken);
        var answer = await past(await PastAnswers.AtAsync(history, at, cancellationToken), parsed, cancellationToken);
        await ShowAsync(answer, parsed);
        return ExitCode.Ok;
    }

    public async Task ShowAsync(T answer, ParseResult parsed)
    {
        answer = Select is null ? answer : Select(parsed, answer);
        await using var output = AnswerStream.Buffered();
        if (common.IsJson(parsed))
        {
            output.Write($"{JsonSerializer.Serialize(answer, json())}\n");
            return;
        }
        write(answer, parsed, output);
        if (answer.AsOf is { } asOf)
        {
            foreach (var line in AsOfLines.Of(asOf, DateTimeOffset.UtcNow))
                output.Write($"{Remark}{line}\n");
        }
    }
}
