using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>A failed DNS lookup, and how often it was repeated.</summary>
/// <param name="Query">From the pod to its resolver.</param>
public sealed record LookupFailure(ConnectionTuple Query, FailedLookup Lookup, DateTimeOffset At, int Count);

/// <summary>Collects the lookups that failed for the application. Lives on the event loop.</summary>
/// <remarks>
/// A pod tries a name with each of its search domains, and most of these get NXDOMAIN. So an error counts only if no name with the same first label
/// succeeds soon after it. It is then reported under the shortest of the names that were tried.
/// </remarks>
public sealed class LookupFailures
{
    private const int MaxPending = 1024;

    private static readonly TimeSpan s_searchListTimeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(IpAddress Pod, string Label), (LookupFailure Failure, DateTimeOffset Latest)> _pending = [];

    public IReadOnlyList<LookupFailure> TakeConfirmed(DateTimeOffset now)
    {
        List<LookupFailure>? confirmed = null;
        foreach (var (key, (failure, latest)) in _pending)
        {
            // A client that retries without a pause is reported too.
            if (now - latest >= s_searchListTimeout || now - failure.At >= 2 * s_searchListTimeout)
            {
                (confirmed ??= []).Add(failure);
                _pending.Remove(key);
            }
        }
        return confirmed ?? (IReadOnlyList<LookupFailure>)[];
    }

    /// <param name="error">Null if the lookup succeeded.</param>
    internal void Add(ConnectionTuple query, string name, string? error, DateTimeOffset now)
    {
        if (error is null && _pending.Count == 0)
            return;
        var key = (query.Source, name.Split('.', 2)[0]);
        if (error is null)
            _pending.Remove(key);
        else if (_pending.TryGetValue(key, out var existing))
            _pending[key] = (Merge(existing.Failure, new FailedLookup(name, error)), now);
        else if (_pending.Count < MaxPending)
            _pending[key] = (new LookupFailure(query, new FailedLookup(name, error), now, 1), now);
    }

    private static LookupFailure Merge(LookupFailure existing, FailedLookup next) => next == existing.Lookup ? existing with { Count = existing.Count + 1 }
        : next.Name.Length < existing.Lookup.Name.Length ? existing with { Lookup = next, Count = 1 } : existing;
}
