using System.Collections.Concurrent;

namespace Fabric.Actors;

/// <summary>Serializes the writes to a journal file, and commits concurrent appends as a group.</summary>
/// <remarks>
/// An append that finds the queue empty commits on its caller's thread, because switching threads would take as long as the commit. All other appends,
/// and those that must be synced to disk, go to the writer thread.
/// </remarks>
internal sealed class JournalWriteQueue : IDisposable
{
    private const int MaxGroupSize = 256;

    private readonly BlockingCollection<Work> _queue = [];
    private readonly List<PendingAppend> _inline = [];
    private readonly string _path;
    private readonly Lock _gate;
    private readonly LogCheckpointer _checkpointer;
    private readonly Thread _thread;
    private int _waiting;
    private volatile bool _isContended;

    /// <param name="connection">The queue owns it, also if the constructor fails.</param>
    public JournalWriteQueue(string path, SqliteConnection connection, BatchFeed feed, Lock gate)
    {
        (_path, _gate) = (path, gate);
        try
        {
            _checkpointer = new LogCheckpointer(JournalFile.OpenCheckpointer(path), gate);
            Writer = new JournalWriter(connection, feed);
        }
        catch
        {
            _checkpointer?.Dispose();
            connection.Dispose();
            throw;
        }
        _thread = new Thread(WriteLoop) { IsBackground = true, Name = "journal writer" };
        _thread.Start();
    }

    public JournalWriter Writer { get; }

    public ValueTask<AppendOutcome> AppendAsync(Append append)
    {
        if (append.Durability == Durability.Process && !_isContended && Volatile.Read(ref _waiting) == 0 && _gate.TryEnter())
        {
            try
            {
                if (Volatile.Read(ref _waiting) == 0)
                    return ValueTask.FromResult(CommitInline(append));
            }
            finally
            {
                _gate.Exit();
            }
        }
        var work = new Work(new PendingAppend(append), null);
        Enqueue(work);
        return new ValueTask<AppendOutcome>(work.Completion.Task);
    }

    // Jobs wait their turn among the appends, so each must be short: callers split long work.
    public Task<T> RunAsync<T>(Func<JournalWriter, T> job, CancellationToken cancellationToken)
    {
        var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Enqueue(new Work(null, w =>
        {
            if (cancellationToken.IsCancellationRequested)
            {
                completion.SetCanceled(cancellationToken);
                return;
            }
            try
            {
                completion.SetResult(job(w));
            }
            catch (JournalException e)
            {
                completion.SetException(e);
            }
        }));
        return completion.Task;
    }

    public Task RunAsync(Action<JournalWriter> job, CancellationToken cancellationToken) => RunAsync(w =>
    {
        job(w);
        return true;
    }, cancellationToken);

    /// <summary>Waits for the queued work, then closes the connections.</summary>
    public void Dispose()
    {
        _queue.CompleteAdding();
        _thread.Join();
        _checkpointer.Dispose();
        Writer.Dispose();
        _queue.Dispose();
    }

    private AppendOutcome CommitInline(Append append)
    {
        var pending = new PendingAppend(append);
        _inline.Clear();
        _inline.Add(pending);
        Commit(_inline);
        return pending.Result();
    }

    private void Commit(List<PendingAppend> group)
    {
        Writer.Commit(group);
        _checkpointer.OnCommitted(Writer.FramesInLog);
    }

    private void Enqueue(Work work)
    {
        Interlocked.Increment(ref _waiting);
        try
        {
            _queue.Add(work);
        }
        catch (InvalidOperationException)
        {
            Interlocked.Decrement(ref _waiting);
            throw new ObjectDisposedException(_path);
        }
    }

    private void WriteLoop()
    {
        var taken = new List<Work>(MaxGroupSize);
        var group = new List<PendingAppend>(MaxGroupSize);
        while (_queue.TryTake(out var work, Timeout.Infinite))
        {
            lock (_gate)
            {
                if (work.Job is null)
                    work = CommitGroup(work, taken, group);
                if (work?.Job is { } job)
                {
                    Interlocked.Decrement(ref _waiting);
                    job(Writer);
                    _checkpointer.OnCommitted(Writer.FramesInLog);
                }
            }
            foreach (var done in taken)
                done.Complete();
            taken.Clear();
        }
    }

    // Commits all waiting appends, up to a limit, as one group. Returns the job that ended the group, if one did.
    private Work? CommitGroup(Work first, List<Work> taken, List<PendingAppend> group)
    {
        Work? job = null;
        taken.Add(first);
        while (taken.Count < MaxGroupSize && _queue.TryTake(out var next))
        {
            if (next.Job is not null)
            {
                job = next;
                break;
            }
            taken.Add(next);
        }
        Interlocked.Add(ref _waiting, -taken.Count);
        // Under contention, a group commit is cheaper than separate commits. A group of one means that the contention has ended.
        _isContended = taken.Count > 1;
        group.Clear();
        foreach (var work in taken)
            group.Add(work.Pending!);
        Commit(group);
        return job;
    }

    private sealed class Work(PendingAppend? pending, Action<JournalWriter>? job)
    {
        public PendingAppend? Pending { get; } = pending;

        public Action<JournalWriter>? Job { get; } = job;

        public TaskCompletionSource<AppendOutcome> Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Complete()
        {
            if (Pending!.Rejection is { } rejection)
                Completion.SetException(rejection);
            else
                Completion.SetResult(Pending.Outcome!);
        }
    }
}
