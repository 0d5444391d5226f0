namespace Fabric.FlowRecords.Agent;

/// <summary>A bounded map that keeps an entry for at least one period, unless it is full. One thread at a time.</summary>
internal sealed class RecentMap<TValue>(int capacity, TimeSpan period)
{
    private Dictionary<int, TValue> _current = [], _previous = [];
    private DateTimeOffset _since;

    /// <summary>Whether it has all entries of the last period.</summary>
    public bool IsComplete => _current.Count < capacity && _previous.Count < capacity;

    public void Set(int key, TValue value)
    {
        if (_current.Count < capacity)
            _current[key] = value;
    }

    /// <summary>Sets an entry even if the map is full, at the expense of the oldest ones.</summary>
    public void SetNewest(int key, TValue value)
    {
        if (_current.Count >= capacity)
        {
            (_previous, _current) = (_current, _previous);
            _current.Clear();
        }
        _current[key] = value;
    }

    public TValue? Get(int key) => _current.TryGetValue(key, out var value) ? value : _previous.GetValueOrDefault(key);

    public void Expire(DateTimeOffset now)
    {
        if ((now - _since).Duration() >= period)
            (_previous, _current, _since) = (_current, [], now);
    }
}
