using System.Collections.Concurrent;

namespace Fabric.Actors;

/// <summary>A thread-safe pool of read connections to a journal file.</summary>
internal sealed class JournalReaderPool(string path) : IDisposable
{
    private const int MaxIdle = 4;

    private readonly ConcurrentBag<JournalReader> _readers = [];
    private volatile bool _isDisposed;

    /// <summary>Opens a connection now, so that an unreadable file fails at once.</summary>
    public void Open() => _readers.Add(new JournalReader(JournalFile.OpenReader(path)));

    /// <summary>A reader that sees a consistent snapshot of the file until it is returned.</summary>
    public JournalReader Take()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (!_readers.TryTake(out var reader))
            reader = new JournalReader(JournalFile.OpenReader(path));
        try
        {
            reader.Begin();
            return reader;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    // A reader that can't end its transaction is not used again, because its connection may be broken.
    public void Return(JournalReader reader)
    {
        try
        {
            reader.ByStream.Reset();
            reader.ByOrdering.Reset();
            reader.End();
            if (_readers.Count < MaxIdle && !_isDisposed)
                _readers.Add(reader);
            else
                reader.Dispose();
        }
        catch (JournalException)
        {
            reader.Dispose();
        }
    }

    public void CloseIdle()
    {
        while (_readers.TryTake(out var reader))
            reader.Dispose();
    }

    public void Dispose()
    {
        _isDisposed = true;
        CloseIdle();
    }
}
