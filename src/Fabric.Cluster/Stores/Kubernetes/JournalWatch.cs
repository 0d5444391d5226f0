using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Holds the latest version of one Journal object for a consumer.</summary>
/// <remarks>Used on the store's event loop.</remarks>
internal sealed class JournalWatch(string name)
{
    private readonly ChangeSignal _changed = new();
    private JournalObject? _newest;
    private JournalException? _failure;

    public string Name => name;

    /// <summary>Counts the relists after which the journal may have lost events. The consumer then checks for a rollback.</summary>
    public int Discontinuities { get; set; }

    public void Update(JournalObject journal)
    {
        if (_newest is not null && VersionOf(journal) <= VersionOf(_newest))
            return;
        _newest = journal;
        _changed.Raise();
    }

    public void Fail(JournalException failure)
    {
        _failure ??= failure;
        _changed.Raise();
    }

    /// <summary>Waits for a journal that is newer than the given resourceVersion.</summary>
    /// <exception cref="JournalException">It can't be watched.</exception>
    public async Task<JournalObject> NextAsync(string version, CancellationToken cancellationToken)
    {
        var seen = JournalFeed.ParseVersion(version);
        while (true)
        {
            var changes = _changed.Count;
            if (_failure is { } failure)
                throw failure;
            if (_newest is { } journal && VersionOf(journal) > seen)
                return journal;
            await _changed.WaitAsync(changes, cancellationToken);
        }
    }

    private static long VersionOf(JournalObject journal) => JournalFeed.ParseVersion(journal.Metadata.ResourceVersion);
}
