namespace Fabric.FlowRecords.Agent;

/// <summary>Receives the errors of the pods' and the node's network stacks, on the event loop. It must not block.</summary>
public interface INetworkErrorListener
{
    void Add(IReadOnlyCollection<NetworkError> errors);
}

/// <summary>Sums repeated errors. A new one is reported at once, and one that lasts less and less often. One thread at a time.</summary>
public sealed class NetworkErrorLog
{
    /// <summary>The second limit keeps one pod, such as a port scanner, from using the whole capacity.</summary>
    private const int MaxErrors = 1024, MaxErrorsOfPod = 32;

    private static readonly TimeSpan s_firstInterval = TimeSpan.FromSeconds(10), s_maxInterval = TimeSpan.FromMinutes(10);

    /// <summary>After a pause of this length, an error counts as a new one.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromMinutes(2);

    private readonly Dictionary<NetworkError, Entry> _entries = [];

    public void Add(NetworkError error)
    {
        var key = error with { First = default, Last = default, Count = 0 };
        if (!_entries.TryGetValue(key, out var entry))
        {
            if (_entries.Count >= MaxErrors || _entries.Keys.Count(other => other.Address == key.Address) >= MaxErrorsOfPod)
                return;
            _entries[key] = entry = new Entry();
        }
        entry.Pending = entry.Pending is { } earlier ? Sum(earlier, error) : error;
        entry.SeenAt = error.Last;
    }

    /// <param name="isQuery">Whether a query waits, so that all errors are due.</param>
    public List<NetworkError> TakeDue(DateTimeOffset now, bool isQuery)
    {
        var due = new List<NetworkError>();
        foreach (var (key, entry) in _entries)
        {
            var isOver = (now - entry.SeenAt).Duration() > s_pause;
            if (entry.Pending is { } error && (isQuery || isOver || now >= entry.DueAt))
            {
                due.Add(error);
                (entry.Pending, entry.DueAt) = (null, now + entry.Interval);
                entry.Interval = TimeSpan.FromTicks(Math.Min(2 * entry.Interval.Ticks, s_maxInterval.Ticks));
            }
            if (isOver)
                _entries.Remove(key);
        }
        return due;
    }

    private static NetworkError Sum(NetworkError one, NetworkError other) => one with
    {
        First = one.First < other.First ? one.First : other.First, Last = one.Last > other.Last ? one.Last : other.Last, Count = one.Count + other.Count,
    };

    private sealed class Entry
    {
        public NetworkError? Pending { get; set; }

        public DateTimeOffset SeenAt { get; set; }

        public DateTimeOffset DueAt { get; set; }

        public TimeSpan Interval { get; set; } = s_firstInterval;
    }
}
