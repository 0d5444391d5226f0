using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Runs a query against one node's journal, whether or not its agent is running.</summary>
/// <param name="history">Options shared with the command's other queries; null to create new ones.</param>
/// <param name="timeOption">The option that selects the time; null for --at.</param>
internal sealed class JournalQueryRunner(CommonOptions common, HistoryOptions? history = null, Option<string?>? timeOption = null)
{
    private readonly HistoryOptions _history = history ?? new();

    public void AddTo(Command command, bool hasAtOption)
    {
        if (hasAtOption)
            command.Add(_history.At);
        command.Add(_history.Journals);
    }

    /// <param name="evaluate">Computes the result for the selected time, which defaults to the newest event.</param>
    /// <param name="subjects">The pods, addresses or requests whose node is queried; empty for the local node.</param>
    /// <param name="write">Prints the result as text. The selected time and the journal's time range are printed below it.</param>
    public async Task RunAsync<T>(ParseResult parsed, Func<NodeHistory, Moment, Task<T>> evaluate, Func<JsonTypeInfo<T>> json,
        Action<T, TextOutput, DateTimeOffset> write, CancellationToken cancellationToken, params QuerySubject[] subjects)
        where T : IPointInTimeResult
    {
        var now = DateTimeOffset.UtcNow;
        var option = timeOption ?? _history.At;
        var at = HistoryOptions.ParseBound(parsed.GetValue(option), option.Name, now);
        await using var journal = await _history.OpenOneAsync(parsed, cancellationToken, subjects);
        var result = await evaluate(journal, await journal.FindMomentAsync(at, cancellationToken));
        await WriteAsync(parsed, result, json, write, now);
    }

    /// <summary>Runs a query for each pod that a name refers to, on its node's journal, and prints one result.</summary>
    /// <param name="evaluate">Takes a pod as NAMESPACE/NAME, or what else the user has named. It throws if the journal does not have it.</param>
    /// <param name="prefersCurrent">Whether deleted pods count only if the name has no others.</param>
    public async Task RunForPodsAsync<TItem, T>(ParseResult parsed, NameSelection selection, bool prefersCurrent,
        Func<NodeHistory, Moment, string, Task<(ImmutableArray<TItem> Items, AsOfInfo? AsOf)>> evaluate, Func<ImmutableArray<TItem>, AsOfInfo, T> combine,
        Func<JsonTypeInfo<T>> json, Action<T, TextOutput, DateTimeOffset> write, CancellationToken cancellationToken)
        where T : IPointInTimeResult
    {
        var now = DateTimeOffset.UtcNow;
        var at = HistoryOptions.ParseBound(parsed.GetValue(_history.At), _history.At.Name, now);
        var found = await new PodSearch(_history, parsed, cancellationToken) { Range = (null, at), PrefersCurrent = prefersCurrent }.FindAsync(selection);
        await using var journals = await JournalSet.OpenAsync(found.Journals, cancellationToken);
        journals.RequireCommonTime(at);
        var (items, asOf, notFound) = (new List<TItem>(), default(AsOfInfo), default(CommandException));
        foreach (var journal in journals.Histories)
        {
            var moment = await journal.FindMomentAsync(at, cancellationToken);
            foreach (var subject in found.Subjects)
            {
                try
                {
                    (var ofSubject, asOf) = await evaluate(journal, moment, subject);
                    items.AddRange(ofSubject);
                }
                catch (CommandException e) when (e.IsNotFound)
                {
                    notFound ??= e;
                }
            }
        }
        await WriteAsync(parsed, combine([.. items], asOf ?? throw notFound!), json, write, now);
    }

    private Task WriteAsync<T>(ParseResult parsed, T result, Func<JsonTypeInfo<T>> json, Action<T, TextOutput, DateTimeOffset> write, DateTimeOffset now)
        where T : IPointInTimeResult => ResultPrinter.WriteAsync(common, parsed, result, json, (shown, output) =>
        {
            write(shown, output, now);
            foreach (var line in AsOfLines.Of(shown.AsOf!, now))
                output.Write($"{line}\n");
        });
}
