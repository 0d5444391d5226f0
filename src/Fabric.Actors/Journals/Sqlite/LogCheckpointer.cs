namespace Fabric.Actors;

/// <summary>Runs WAL checkpoints on a dedicated thread and connection.</summary>
/// <remarks>
/// A passive checkpoint neither waits nor blocks. Under constant writes it never catches up, so the WAL would never be reset and would keep growing. Above
/// <see cref="BlockingFrames"/>, appends are therefore blocked while the last few frames are checkpointed.
/// </remarks>
internal sealed unsafe class LogCheckpointer : IDisposable
{
    private const int StartFrames = 4_000;
    private const int BlockingFrames = 16_000;
    private const int CaughtUpFrames = 200;
    private const int MaxPasses = 8;

    private readonly SqliteConnection _connection;
    private readonly Lock _gate;
    private readonly AutoResetEvent _wake = new(false);
    private readonly Thread _thread;
    private int _startAt = StartFrames;
    private volatile bool _stopping;

    public LogCheckpointer(SqliteConnection connection, Lock gate)
    {
        _connection = connection;
        _gate = gate;
        _thread = new Thread(Run) { IsBackground = true, Name = "journal checkpoint" };
        _thread.Start();
    }

    /// <summary>Called after each commit with the number of frames in the log.</summary>
    public void OnCommitted(int framesInLog)
    {
        if (framesInLog >= Volatile.Read(ref _startAt))
            _wake.Set();
        else if (framesInLog < StartFrames && _startAt != StartFrames)
            Volatile.Write(ref _startAt, StartFrames);
    }

    public void Dispose()
    {
        _stopping = true;
        _wake.Set();
        _thread.Join();
        _connection.Dispose();
        _wake.Dispose();
    }

    private void Run()
    {
        while (true)
        {
            _wake.WaitOne();
            if (_stopping)
                return;
            try
            {
                Checkpoint();
            }
            catch (JournalException)
            {
                // Nothing is lost. The log grows until a checkpoint succeeds.
            }
        }
    }

    private void Checkpoint()
    {
        var (inLog, done) = _connection.Checkpoint(SqliteNative.CheckpointPassive);
        for (var pass = 0; pass < MaxPasses && inLog > BlockingFrames && inLog - done > CaughtUpFrames; pass++)
            (inLog, done) = _connection.Checkpoint(SqliteNative.CheckpointPassive);
        if (inLog > BlockingFrames)
        {
            lock (_gate)
                (inLog, done) = _connection.Checkpoint(SqliteNative.CheckpointPassive);
        }
        // If a reader still needs old frames the WAL can't be reset: try again after some more frames, not at each commit.
        Volatile.Write(ref _startAt, inLog + StartFrames / 4);
    }
}
