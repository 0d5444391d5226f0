using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>Journals, exported bundles and support bundles given on the command line.</summary>
internal sealed class JournalFiles : IJournalProvider
{
    private readonly Lazy<DirectoryInfo> _folder = new(() => Directory.CreateTempSubdirectory("fabric-ui-"));
    private readonly string[] _inputs;
    private (string Path, string Input)[]? _paths;

    public JournalFiles(string[] input) => _inputs = input;

    public string Name => _inputs is [var only] ? Path.GetFileName(only) : $"{_inputs.Length} journals";

    public async Task<CurrentJournals> RefreshAsync(ImmutableArray<NodeJournal> opened, CancellationToken cancellationToken)
    {
        _paths ??= [.. (await Task.WhenAll(_inputs.Select((input, index) => UnpackAsync(input, index, cancellationToken)))).SelectMany(paths => paths)];
        var journals = ImmutableArray.CreateBuilder<NodeJournal>();
        foreach (var (path, input) in _paths)
        {
            // Reopen a journal that has grown: an agent may still be writing it.
            var journal = opened.FirstOrDefault(j => j.History.Path == path);
            if (journal is null || (await journal.History.Journal.ReadExtentAsync(cancellationToken)).LastOrdering > journal.History.Extent.LastOrdering)
                journal = await OpenAsync(path, input, cancellationToken);
            if (journals.Any(j => j.Node == journal.Node))
                throw new CommandException(ExitCode.Usage, $"{input} is a second journal of {journal.Node}: give one for each node");
            journals.Add(journal);
        }
        return new CurrentJournals([.. journals.OrderBy(j => j.Node)], ImmutableSortedDictionary<NodeName, string>.Empty);
    }

    public void Dispose()
    {
        if (_folder.IsValueCreated)
            _folder.Value.Delete(recursive: true);
    }

    private async Task<IEnumerable<(string Path, string Input)>> UnpackAsync(string input, int index, CancellationToken cancellationToken)
    {
        if (!BundleFormat.IsBundle(input))
            return [(input, input)];
        var folder = Path.Combine(_folder.Value.FullName, $"{index}");
        var paths = await Task.Run(async () => BundleFormat.IsSupportBundle(input)
            ? await SupportBundle.UnpackJournalsAsync(input, folder, cancellationToken)
            : [await JournalBundle.UnpackAsync(input, folder, cancellationToken)], cancellationToken);
        return paths.Select(path => (path, input));
    }

    private static async Task<NodeJournal> OpenAsync(string path, string input, CancellationToken cancellationToken)
    {
        try
        {
            return await NodeJournal.OpenAsync(path, null, cancellationToken);
        }
        catch (JournalException e) when (path != input)
        {
            throw new HistoryException($"{input} is damaged, or was copied in part: export it again ({e.Message})", e);
        }
    }
}
