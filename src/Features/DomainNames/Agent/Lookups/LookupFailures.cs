using System.Runtime.InteropServices;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>A failed DNS lookup, and how often it was repeated.</summary>
/// <param name="Query">From the pod to its resolver.</param>
public sealed record LookupFailure(ConnectionTuple Query, FailedLookup Lookup, DateTimeOffset At, int Count);

/// <summary>Collects the lookups that failed for the application (docs/reference/domain-names.md). Lives on the event loop.</summary>
/// <remarks>
/// A pod tries a name with each of its search domains, and most of these get NXDOMAIN. So the errors are grouped into a <see cref="NameSearch"/>, which
/// counts only if no success follows. Unless its answers prove that, it also must not be near a lost answer, which may have been the success.
/// </remarks>
public sealed class LookupFailures
{
    internal const int MaxSearchesPerPod = 32, MaxSearches = 2048;

    /// <summary>How long a search waits for the answer of the other type, or for a retry at the next server.</summary>
    private static readonly TimeSpan s_retryWait = TimeSpan.FromSeconds(2);

    /// <summary>How long a search that may go on waits for its next step: more than a client's timeout of 5 s.</summary>
    private static readonly TimeSpan s_nextStepWait = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan s_repetitionWait = TimeSpan.FromMinutes(1);

    private readonly IPodNamespaces _namespaces;
    private readonly LookupQueue _queue = new();
    private readonly Dictionary<uint, List<NameSearch>> _searches = [];
    private readonly Dictionary<uint, DateTimeOffset> _lostAt = [];
    private DateTimeOffset _interruptedAt, _takenAt;
    private long _lost;
    private int _count;

    internal LookupFailures(IPodNamespaces namespaces) => _namespaces = namespaces;

    /// <summary>The time up to which all losses have been reported.</summary>
    internal DateTimeOffset LossesKnownUntil { get; set; } = DateTimeOffset.MaxValue;

    /// <summary>Whether a search can't be decided before <see cref="LossesKnownUntil"/> advances.</summary>
    internal bool AwaitsLosses { get; private set; }

    internal int SearchCount => _count;

    public IReadOnlyList<LookupFailure> TakeConfirmed(DateTimeOffset now)
    {
        var (answers, dropped) = _queue.Take();
        if (_takenAt - now > s_retryWait)
            OnClockStepBack(now, answers);
        _takenAt = now;
        foreach (var (port, count) in dropped)
            OnLoss(port, now, count);
        answers.ForEach(Add);

        List<LookupFailure> confirmed = [];
        AwaitsLosses = false;
        foreach (var (port, searches) in _searches)
        {
            _count -= searches.RemoveAll(search => !Evaluate(port, search, now, confirmed));
            if (searches.Count == 0)
                _searches.Remove(port);
        }
        foreach (var (port, at) in _lostAt)
        {
            if (now - at > s_repetitionWait && !_searches.ContainsKey(port))
                _lostAt.Remove(port);
        }
        return confirmed;
    }

    /// <summary>The number of answers since the last call that were not read, and that may have been failures.</summary>
    public long TakeLost() => Interlocked.Exchange(ref _lost, 0);

    /// <summary>Can be called on any thread.</summary>
    internal void Enqueue(LookupAnswer? answer)
    {
        if (answer is not null)
            _queue.Add(answer.Value);
    }

    /// <summary>Reports that a pod's answers were not read.</summary>
    /// <param name="answers">0 if the loss is only suspected.</param>
    internal void OnLoss(uint port, DateTimeOffset now, long answers)
    {
        _lost += answers;
        if (now > _lostAt.GetValueOrDefault(port))
            _lostAt[port] = now;
    }

    /// <summary>Reports that any pod's answers may have been missed until now.</summary>
    internal void OnInterruption(DateTimeOffset now) => _interruptedAt = now;

    /// <summary>Starts over, because searches and losses with future times would never end.</summary>
    private void OnClockStepBack(DateTimeOffset now, List<LookupAnswer> queued)
    {
        _lost += _count + queued.RemoveAll(answer => answer.At > now);
        (_count, _interruptedAt) = (0, now);
        _searches.Clear();
        _lostAt.Clear();
        if (LossesKnownUntil != DateTimeOffset.MaxValue)
            LossesKnownUntil = now;
    }

    /// <returns>Whether to keep the search. A reported one is kept while the client repeats it, so that it is never seen from the middle.</returns>
    private bool Evaluate(uint port, NameSearch search, DateTimeOffset now, List<LookupFailure> confirmed)
    {
        var age = now - search.ChangedAt;
        if (age < s_retryWait || search.HasSucceeded || search.MayHaveAddress)
            return age < s_retryWait;
        if (!search.IsConclusive)
        {
            var since = search.StartedAt - s_retryWait;
            if (_lostAt.GetValueOrDefault(port) >= since || _interruptedAt >= since)
                return false;
            var awaitsLosses = LossesKnownUntil < search.ChangedAt + s_nextStepWait - s_retryWait;
            AwaitsLosses |= awaitsLosses;
            if (age < s_nextStepWait || awaitsLosses || search.IsAmbiguous)
                return age < s_repetitionWait;
        }

        if (search.TakeFailure(_namespaces.Contains, now) is not { } failure)
            return false;
        confirmed.Add(failure);
        return true;
    }

    private void Add(LookupAnswer answer)
    {
        if (answer.Error is null)
        {
            foreach (var search in CollectionsMarshal.AsSpan(_searches.GetValueOrDefault(answer.Port)))
                search.OnSuccess(answer);
            return;
        }

        if (!_searches.TryGetValue(answer.Port, out var searches))
            _searches[answer.Port] = searches = [];
        Find(searches, answer)?.Add(answer);
    }

    /// <summary>Finds or starts the search that a failed query is a step of.</summary>
    private NameSearch? Find(List<NameSearch> searches, LookupAnswer answer)
    {
        var (name, ns) = (answer.Name, _namespaces.Of(answer.Port));
        NameSearch? search = null;
        foreach (var candidate in searches)
        {
            if (candidate.Name.Length > (search?.Name.Length ?? 0) && candidate.Includes(name))
                search = candidate;
        }

        var infix = $".{ns}.svc.";
        if (ns is not null && name.LastIndexOf(infix, StringComparison.Ordinal) is > 0 and var end && end >= (search?.Name.Length ?? 0))
        {
            if (search is { HasClusterDomains: true } && search.Name.Length == end)
                return search;
            var bare = name[..end];
            search = searches.Find(s => s.IsFor(bare)) ?? Start(searches, answer);
            search?.SetName(bare, (ns, name[(end + infix.Length)..]));
            return search;
        }

        // The bare name shows that earlier queries had search domains.
        bool IsEarlierStep(NameSearch other) => !other.HasClusterDomains && NameSearch.IsPrefix(name, other.Name);
        if (search is null && (search = searches.Find(IsEarlierStep)) is not null)
            search.SetName(name, null);
        _count -= searches.RemoveAll(IsEarlierStep);
        return search ?? Start(searches, answer);
    }

    private NameSearch? Start(List<NameSearch> searches, LookupAnswer answer)
    {
        if (searches.Count >= MaxSearchesPerPod || _count >= MaxSearches)
            _count -= searches.RemoveAll(search => search.HasSucceeded || search.IsAmbiguous && answer.At - search.ChangedAt >= s_retryWait);
        if (searches.Count >= MaxSearchesPerPod || _count >= MaxSearches)
        {
            OnLoss(answer.Port, answer.At, answers: 1);
            return null;
        }

        _count++;
        searches.Add(new NameSearch(answer));
        return searches[^1];
    }
}
