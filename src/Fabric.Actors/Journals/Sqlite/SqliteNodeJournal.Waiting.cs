namespace Fabric.Actors;

/// <summary>Handles a disk that is full or read-only at startup: the journal serves reads, and opens its writer once the disk recovers.</summary>
public sealed partial class SqliteNodeJournal
{
    private Action _beforeWriting = () => { };
    private volatile string? _diskFault;
    private int _activeReads;

    /// <summary>Like <see cref="Open"/>, but also succeeds on an unwritable disk, so that the node can run from the existing events.</summary>
    /// <remarks>
    /// The journal then behaves as if the disk had filled up later: appends return <see cref="AppendOutcome.Unknown"/>, other writes throw, and the first
    /// attempt after the disk recovers succeeds.
    /// </remarks>
    /// <param name="beforeWriting">Persists data that must be on disk before the first journal write. It throws <see cref="IOException"/> on failure.</param>
    /// <exception cref="JournalException">As in <see cref="Open"/>; also if there is no file, and none can be made.</exception>
    public static SqliteNodeJournal OpenOrDeferWrites(string path, Action beforeWriting)
    {
        var journal = new SqliteNodeJournal(Path.GetFullPath(path)) { _beforeWriting = beforeWriting };
        try
        {
            beforeWriting();
            journal.StartWriter(JournalFile.OpenWriter(journal._path));
        }
        catch (Exception e) when (IsDiskFault(e) && new FileInfo(journal._path) is { Exists: true, Length: > 0 })
        {
            journal._readers.Open();
            journal._diskFault = e.Message;
        }
        return journal;
    }

    /// <returns>Why the journal can't be written yet; null if it can.</returns>
    private string? TryStartWriter()
    {
        lock (_gate)
        {
            if (_diskFault is null || Volatile.Read(ref _disposed) != 0)
                return _diskFault;
            // On an unwritable disk, readers open the file as immutable or exclusive. Neither allows a writer, so active reads must finish first.
            if (_activeReads > 0)
                return _diskFault;
            _readers.CloseIdle();
            try
            {
                _beforeWriting();
                StartWriter(JournalFile.OpenWriter(_path));
                return _diskFault = null;
            }
            catch (Exception e) when (IsDiskFault(e))
            {
                return _diskFault = e.Message;
            }
        }
    }

    /// <summary>If the writer is not open yet, keeps it from opening until <see cref="EndReading"/> and returns true.</summary>
    private bool BeginReading()
    {
        if (_diskFault is null)
            return false;
        lock (_gate)
        {
            if (_diskFault is null)
                return false;
            _activeReads++;
            return true;
        }
    }

    private void EndReading()
    {
        lock (_gate)
            _activeReads--;
    }

    private static bool IsDiskFault(Exception e) => e is IOException or UnauthorizedAccessException or JournalException { IsDiskFault: true };
}
