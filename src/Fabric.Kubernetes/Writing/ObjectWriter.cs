using Fabric.Actors;
using Microsoft.Extensions.Logging;

namespace Fabric.Kubernetes;

/// <summary>Writes statuses, finalizers and Events in the background, several at a time, so that a reconciler never waits for the API server.</summary>
/// <remarks>
/// In each pass the reconciler compares its cached objects with the desired state, calls <see cref="Set"/> for each difference, and then
/// <see cref="Prune"/>. A write that was accepted is not repeated while it stays set: the watch has yet to deliver its result, or the object's schema
/// drops the fields. After a conflict, the watch delivers the newer version for the next pass. Lives on the event loop.
/// </remarks>
/// <param name="name">As <see cref="WorkQueueOptions.Name"/>.</param>
/// <param name="problem">As <see cref="WorkQueueOptions.Problem"/>.</param>
public sealed class ObjectWriter(IKubernetesApi api, WorkQueues queues, string name, string problem, ILogger log)
{
    /// <summary>Enough to reach the rate limit if a write takes up to 80 ms.</summary>
    public const int Workers = 8;

    /// <summary>If the watch has not replaced a write after this many conflicts, they have another cause, such as a quota or a webhook.</summary>
    private const int ToleratedConflicts = 3;

    private static readonly TimeSpan s_watchTimeout = TimeSpan.FromSeconds(5);

    /// <summary>At the rate limit, a reconciler then makes about five passes while all its objects are written, however many they are.</summary>
    private static readonly TimeSpan s_echoDelayPerObject = TimeSpan.FromMilliseconds(2);

    private readonly WorkQueue<Key> _queue =
        queues.Create<Key>(new WorkQueueOptions(name) { Problem = problem, IsProblemInStatus = true, Workers = Workers }, log);

    private readonly Dictionary<Key, Entry> _entries = [];

    /// <summary>The writes that wait for their first attempt.</summary>
    private readonly HashSet<Key> _backlog = [];

    /// <summary>Queues a write, unless the same one is queued or was accepted. It replaces another write to the same part of the object.</summary>
    public void Set(ObjectWrite write)
    {
        var key = new Key(write.Kind, write.Object, write.Part);
        if (_entries.TryGetValue(key, out var entry) && entry.Write.Version == write.Version && entry.Write.Content.Equals(write.Content))
        {
            entry.IsNeeded = true;
            return;
        }
        _entries[key] = new Entry(write, queues.Time.GetTimestamp());
        if (write.Delay > TimeSpan.Zero)
        {
            _queue.AddAfter(key, write.Delay);
            return;
        }
        _backlog.Add(key);
        _queue.Retry(key);
    }

    /// <summary>Drops the writes that were not set since the previous call.</summary>
    public void Prune()
    {
        foreach (var (key, entry) in _entries)
        {
            if (!entry.IsNeeded)
                _entries.Remove(key);
            entry.IsNeeded = false;
        }
    }

    /// <summary>Lets an object be created again. It may have come and gone between two passes.</summary>
    public void OnDeleted(ResourceKind kind, ObjectKey key) => _entries.Remove(new Key(kind.Kind, key, ""));

    /// <summary>Raises <paramref name="target"/> now and after each change of the objects, until cancelled.</summary>
    /// <remarks>
    /// The watch returns every write as a change, and a reconciler's pass reads all objects. So while more writes wait, such echoes are reported after a delay
    /// that grows with the number of objects. Other changes, and the echoes of the last writes, are reported at once.
    /// </remarks>
    public async Task ForwardChangesAsync<TCached>(ObjectCache<TCached> informer, ChangeSignal target, CancellationToken cancellationToken)
    {
        var (changed, echoes) = (informer.Changed, 0);
        informer.ObjectChanged += CountEcho;
        try
        {
            while (true)
            {
                var seen = changed.Count;
                echoes = 0;
                target.Raise();
                await changed.WaitAsync(seen, cancellationToken);
                await changed.UntilAsync(() => changed.Count - seen > echoes, informer.Objects.Count * s_echoDelayPerObject, queues.Time, cancellationToken);
            }
        }
        finally
        {
            informer.ObjectChanged -= CountEcho;
        }

        void CountEcho(string kind, ObjectKey key)
        {
            if (_entries.GetValueOrDefault(new Key(kind, key, "")) is not { AwaitsEcho: true } entry)
                return;
            entry.AwaitsEcho = false;
            echoes += _backlog.Count > 0 ? 1 : 0;
        }
    }

    /// <summary>Writes until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(WriteAsync, cancellationToken);

    private async ValueTask<WorkResult> WriteAsync(Key key, CancellationToken cancellationToken)
    {
        _backlog.Remove(key);
        if (_entries.GetValueOrDefault(key) is not { IsAccepted: false } entry)
            return WorkResult.Done;
        if (entry.Write.Delay - queues.Time.GetElapsedTime(entry.SetAt) is { Ticks: > 0 } remaining)
            return WorkResult.RequeueAfter(remaining);
        try
        {
            entry.AwaitsEcho = true;
            await entry.Write.SendAsync(api.Background, cancellationToken);
            entry.IsAccepted = true;
            return WorkResult.Done;
        }
        catch (KubernetesException e)
        {
            entry.AwaitsEcho = false;
            // A 404 need not be final either: an API server that is starting does not know custom resources yet.
            if (e.Fault is ApiFault.Conflict or ApiFault.NotFound or ApiFault.AlreadyExists && ++entry.Conflicts <= ToleratedConflicts)
                return WorkResult.RequeueAfter(s_watchTimeout);
            if (e.IsOutage)
                return e.ToWorkResult();
            // The text of a refusal names the object. A missing permission is still only one cause.
            return WorkResult.Failed(new WorkFailure(e.Message) { Cause = $"{key.Kind} {key.Part} {e.Fault}", RetryAfter = e.RetryAfter });
        }
    }

    private sealed record Key(string Kind, ObjectKey Object, string Part);

    private sealed class Entry(ObjectWrite write, long setAt)
    {
        public ObjectWrite Write => write;

        public long SetAt => setAt;

        public bool IsNeeded { get; set; } = true;

        public bool IsAccepted { get; set; }

        public bool AwaitsEcho { get; set; }

        public int Conflicts { get; set; }
    }
}
