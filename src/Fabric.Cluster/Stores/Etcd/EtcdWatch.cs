using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster.EtcdApi;
using Google.Protobuf;

namespace Fabric.Cluster;

/// <summary>Buffers the changes of keys with a prefix until the consumer reads them.</summary>
/// <param name="isLatestOnly">Whether only the newest change of each key is kept.</param>
/// <remarks>Used on the store's event loop.</remarks>
internal sealed class EtcdWatch(ByteString prefix, bool isLatestOnly)
{
    private const long MaxBufferedBytes = 16L << 20;

    private readonly ChangeSignal _changed = new();
    private readonly Dictionary<ByteString, int> _indexByKey = [];
    private List<Event> _events = [];
    private long _bytes;
    private JournalException? _failure;

    /// <summary>Whether no more changes will come.</summary>
    public bool HasEnded { get; private set; }

    public bool Matches(KeyValue row) => row.Key.Span.StartsWith(prefix.Span);

    public void Enqueue(Event e)
    {
        Store(e);
        if (_bytes > MaxBufferedBytes)
            Invalidate();
        _changed.Raise();
    }

    /// <summary>Ends the watch because changes were lost: etcd compacted them, or a slow consumer let the buffer overflow.</summary>
    public void Invalidate()
    {
        _events = [];
        HasEnded = true;
        _changed.Raise();
    }

    public void Fail(JournalException failure)
    {
        _failure = failure;
        Invalidate();
    }

    /// <returns>
    /// The changes since the last call, as soon as there are any. Empty if <paramref name="timeout"/> has passed. Null if some changes are lost: read
    /// again, and start a new watch.
    /// </returns>
    /// <exception cref="JournalException">The store can't be watched.</exception>
    public async Task<ImmutableArray<Event>?> NextAsync(TimeProvider time, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await _changed.UntilAsync(() => _failure is not null || _events.Count > 0 || HasEnded, timeout, time, cancellationToken);
        if (_failure is { } failure)
            throw failure;
        return _events.Count == 0 && HasEnded ? null : Drain();
    }

    private ImmutableArray<Event> Drain()
    {
        ImmutableArray<Event> taken = [.. _events];
        _events = [];
        _indexByKey.Clear();
        _bytes = 0;
        return taken;
    }

    private void Store(Event e)
    {
        if (!isLatestOnly)
        {
            _bytes += e.Kv.Value.Length;
            _events.Add(e);
            return;
        }
        if (_indexByKey.TryGetValue(e.Kv.Key, out var index))
        {
            _events[index] = e;
            return;
        }
        _indexByKey[e.Kv.Key] = _events.Count;
        _events.Add(e);
    }
}
