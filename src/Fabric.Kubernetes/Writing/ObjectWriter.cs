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

    private readonly WorkQueue<Key> _queue = queues.Create<Key>(new WorkQueueOptions(name) { Problem = problem, Workers = Workers }, log);
    private readonly Dictionary<Key, Entry> _entries = [];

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
            _queue.AddAfter(key, write.Delay);
        else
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

    /// <summary>Writes until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(WriteAsync, cancellationToken);

    private async ValueTask<WorkResult> WriteAsync(Key key, CancellationToken cancellationToken)
    {
        if (_entries.GetValueOrDefault(key) is not { IsAccepted: false } entry)
            return WorkResult.Done;
        if (entry.Write.Delay - queues.Time.GetElapsedTime(entry.SetAt) is { Ticks: > 0 } remaining)
            return WorkResult.RequeueAfter(remaining);
        try
        {
            await entry.Write.SendAsync(api.Background, cancellationToken);
            entry.IsAccepted = true;
            return WorkResult.Done;
        }
        catch (KubernetesException e)
        {
            // A 404 need not be final either: an API server that is starting does not know custom resources yet.
            if (e.Fault is ApiFault.Conflict or ApiFault.NotFound or ApiFault.AlreadyExists && ++entry.Conflicts <= ToleratedConflicts)
                return WorkResult.RequeueAfter(s_watchTimeout);
            // The text of a refusal names the object. A missing permission is still only one cause.
            return e.IsTransient ? e.ToWorkResult() : WorkResult.Failed(new WorkFailure(e.Message) { Cause = $"{key.Kind} {key.Part} {e.Fault}" });
        }
    }

    private sealed record Key(string Kind, ObjectKey Object, string Part);

    private sealed class Entry(ObjectWrite write, long setAt)
    {
        public ObjectWrite Write => write;

        public long SetAt => setAt;

        public bool IsNeeded { get; set; } = true;

        public bool IsAccepted { get; set; }

        public int Conflicts { get; set; }
    }
}
