namespace Fabric.Diagnosis;

/// <summary>Turns the successive values of keys into periods.</summary>
internal sealed class PeriodLog<TKey, TValue>
    where TKey : notnull
    where TValue : notnull
{
    private readonly Dictionary<TKey, Dictionary<TValue, DateTimeOffset>> _open = [];
    private readonly List<(Period Period, TValue Value)> _closed = [];

    public IEnumerable<(Period Period, TValue Value)> All => _closed.Where(entry => !entry.Period.IsEmpty)
        .Concat(_open.Values.SelectMany(values => values, (_, open) => (Period: Period.Since(open.Value), Value: open.Key)))
        .OrderBy(entry => entry.Period.From);

    public bool IsOpen(TKey key) => _open.ContainsKey(key);

    /// <param name="values">The key's values from now on. An unchanged value continues its period.</param>
    public void Set(TKey key, DateTimeOffset at, params IEnumerable<TValue> values)
    {
        _open.Remove(key, out var before);
        var current = values.Distinct().ToDictionary(value => value, value => before is not null && before.Remove(value, out var since) ? since : at);
        _closed.AddRange((before ?? []).Select(ended => (new Period(ended.Value, at), ended.Key)));
        if (current.Count > 0)
            _open[key] = current;
    }
}
