using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>Journals, exported bundles and support bundles given on the command line.</summary>
internal sealed class JournalFiles : IJournalOrigin
{
    private readonly Lazy<DirectoryInfo> _folder = new(() => Directory.CreateTempSubdirectory("fabric-ui-"));
    private readonly string[] _given;
    private (string Path, string Input)[]? _paths;

    public JournalFiles(string[] given) => _given = given;

    public string Name => _given is [var only] ? Path.GetFileName(only) : $"{_given.Length} journals";

    public async Task<CurrentJournals> RefreshAsync(ImmutableArray<NodeJournal> known, CancellationToken cancellationToken)
    {
        _paths ??= [.. (await Task.WhenAll(_given.Select((given, index) => UnpackAsync(given, index, cancellationToken)))).SelectMany(paths => paths)];
        var open = ImmutableArray.CreateBuilder<NodeJournal>();
        foreach (var (path, given) in _paths)
        {
            // Reopen a journal that has grown: an agent may still be writing it.
            var journal = known.FirstOrDefault(j => j.History.Path == path);
            if (journal is null || (await journal.History.Journal.ReadHorizonAsync(cancellationToken)).LastOrdering > journal.History.Horizon.LastOrdering)
                journal = await OpenAsync(path, given, cancellationToken);
            if (open.Any(j => j.Node == journal.Node))
                throw new CommandException(ExitCode.Usage, $"{given} is a second journal of {journal.Node}: give one for each node");
            open.Add(journal);
        }
        return new CurrentJournals([.. open.OrderBy(j => j.Node)], ImmutableSortedDictionary<NodeName, string>.Empty);
    }

    public void Dispose()
    {
        if (_folder.IsValueCreated)
            _folder.Value.Delete(recursive: true);
    }

    private async Task<IEnumerable<(string Path, string Input)>> UnpackAsync(string given, int index, CancellationToken cancellationToken)
    {
        if (!JournalBundle.IsBundle(given))
            return [(given, given)];
        var folder = Path.Combine(_folder.Value.FullName, $"{index}");
        var paths = await Task.Run(async () => SupportBundle.IsSupportBundle(given)
            ? await SupportBundle.UnpackJournalsAsync(given, folder, cancellationToken)
            : [await JournalBundle.UnpackAsync(given, folder, cancellationToken)], cancellationToken);
        return paths.Select(path => (path, given));
    }

    private static async Task<NodeJournal> OpenAsync(string path, string given, CancellationToken cancellationToken)
    {
        try
        {
            return await NodeJournal.OpenAsync(path, null, cancellationToken);
        }
        catch (JournalException e) when (path != given)
        {
            throw new HistoryException($"{given} is damaged, or was copied in part: export it again ({e.Message})", e);
        }
    }
}
