namespace Fabric.Actors;

/// <summary>A journal that was opened for writing while its disk was full or read-only: it is read until it can be written.</summary>
public sealed partial class SqliteNodeJournal
{
    private Action _beforeWriting = () => { };
    private volatile string? _fault;
    private int _readings;

    /// <summary>As <see cref="Open"/>, but a journal whose disk does not take anything now is opened too, so that a node can go by what is in it.</summary>
    /// <remarks>
    /// It behaves like one whose disk became full later: appends have the outcome <see cref="AppendOutcome.Unknown"/>, whatever else writes fails, and the
    /// first attempt after the disk has recovered succeeds.
    /// </remarks>
    /// <param name="beforeWriting">Stores what must be on the disk before anything is written here. It fails with <see cref="IOException"/>.</param>
    /// <exception cref="JournalException">As in <see cref="Open"/>; also if there is no file, and none can be made.</exception>
    public static SqliteNodeJournal OpenOrWait(string path, Action beforeWriting)
    {
        var journal = new SqliteNodeJournal(Path.GetFullPath(path)) { _beforeWriting = beforeWriting };
        try
        {
            beforeWriting();
            journal.Begin(JournalFile.OpenWriter(journal._path));
        }
        catch (Exception e) when (IsOfDisk(e) && new FileInfo(journal._path) is { Exists: true, Length: > 0 })
        {
            journal._readers.Open();
            journal._fault = e.Message;
        }
        return journal;
    }

    /// <returns>Why the journal can't be written yet; null if it can.</returns>
    private string? TryBegin()
    {
        lock (_gate)
        {
            if (_fault is null || Volatile.Read(ref _disposed) != 0)
                return _fault;
            // SQLite reads such a file in ways that do not bear a writer, and those who are reading must end first.
            if (_readings > 0)
                return _fault;
            _readers.CloseIdle();
            try
            {
                _beforeWriting();
                Begin(JournalFile.OpenWriter(_path));
                return _fault = null;
            }
            catch (Exception e) when (IsOfDisk(e))
            {
                return _fault = e.Message;
            }
        }
    }

    /// <summary>Lets nobody begin to write until <see cref="EndReading"/>, if nobody has yet.</summary>
    private bool BeginReading()
    {
        if (_fault is null)
            return false;
        lock (_gate)
        {
            if (_fault is null)
                return false;
            _readings++;
            return true;
        }
    }

    private void EndReading()
    {
        lock (_gate)
            _readings--;
    }

    private static bool IsOfDisk(Exception e) => e is IOException or UnauthorizedAccessException or JournalException { IsOfDisk: true };
}
