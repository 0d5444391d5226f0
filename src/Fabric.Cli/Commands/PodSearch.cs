using System.Collections.Immutable;
using System.CommandLine;
using System.Text.RegularExpressions;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The journals that have the pods of a name.</summary>
/// <param name="Subjects">Pods as NAMESPACE/NAME, or else a container's id or an interface.</param>
internal sealed record FoundPods(string[] Journals, ImmutableArray<string> Subjects);

/// <summary>Finds the pods that a name refers to, and their nodes' journals.</summary>
internal sealed partial class PodSearch(HistoryOptions history, ParseResult parsed, CancellationToken cancellationToken)
{
    /// <summary>The time range in which a workload's pods are searched. Its start defaults to an hour before its end.</summary>
    public (EventBound? Since, EventBound? Until) Range { get; init; }

    /// <summary>Whether deleted pods count only if the name has no others.</summary>
    public bool PrefersCurrent { get; init; }

    /// <summary>Whether the queried node's journal is read even if the pods are elsewhere.</summary>
    public bool StaysOnNode { get; init; }

    /// <exception cref="CommandException">The name is invalid, or nothing has it.</exception>
    public async Task<FoundPods> FindAsync(NameSelection selection)
    {
        // These lookups use the journal's index, and reach further back than the search for a workload's pods.
        FoundPods? first = null;
        foreach (var subject in ExactSubjects(selection))
        {
            var found = new FoundPods(await FindJournalsAsync(QuerySubject.Of(subject)), [subject]);
            if (await HasSubjectAsync(found))
                return found;
            first ??= found;
        }
        if (selection.Name is not { } name)
            return first!;
        try
        {
            using var lookup = await history.OpenLookupAsync(parsed, Range.Since, Range.Until, cancellationToken);
            var pods = await lookup.FindPodsAsync(name);
            if (PrefersCurrent && pods[0].IsCurrent)
                pods = pods.RemoveAll(pod => !pod.IsCurrent);
            return await WithJournalsAsync(pods);
        }
        catch (CommandException e) when (e.IsNotFound && name.Kind == EndpointKind.Any)
        {
            if (selection.KindError is { } error)
                throw error;
            // The command knows best what a missing pod or container means for it.
            if (first is not null && first.Subjects[0] == selection.Text)
                return first;
            // A word such as db is the start of a container's id only if it names nothing else.
            var container = new FoundPods(await FindJournalsAsync(QuerySubject.Of(selection.Text)), [selection.Text]);
            if (await HasSubjectAsync(container))
                return container;
            throw;
        }
    }

    /// <summary>Finds all pods of a namespace.</summary>
    public async Task<FoundPods> FindNamespaceAsync(string ns)
    {
        using var lookup = await history.OpenLookupAsync(parsed, Range.Since, Range.Until, cancellationToken);
        return await WithJournalsAsync(await lookup.ListPodsAsync(ns));
    }

    private static IEnumerable<string> ExactSubjects(NameSelection selection)
    {
        var (text, name) = selection;
        if (name is null)
            return [text];
        if (name.Address is not null || name.Namespace == EndpointName.AnyNamespace)
            return [];
        return IdPattern().IsMatch(text) ? name.PodKeys.Prepend(text) : name.PodKeys;
    }

    private async Task<FoundPods> WithJournalsAsync(ImmutableArray<NamedInstance> pods) => new(
        await FindJournalsAsync([.. pods.DistinctBy(pod => pod.Node).Select(pod => QuerySubject.Of(pod.Pod!) with { Node = pod.Node })]),
        [.. pods.Select(pod => pod.Pod!).Distinct()]);

    private Task<string[]> FindJournalsAsync(params QuerySubject[] subjects) => history.FindAsync(parsed, cancellationToken, StaysOnNode ? [] : subjects);

    private async Task<bool> HasSubjectAsync(FoundPods found)
    {
        await using var journals = await JournalSet.OpenAsync(found.Journals, cancellationToken);
        foreach (var journal in journals.Histories)
        {
            if (!(await new AttachmentFinder(journal).FindAsync(found.Subjects[0], cancellationToken)).IsEmpty)
                return true;
        }
        return false;
    }

    [GeneratedRegex(@"\A(fab)?[0-9a-f]{4,}\z", RegexOptions.ExplicitCapture)]
    private static partial Regex IdPattern();
}
