using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>One pod's DNS answers, within its limits.</summary>
/// <remarks>
/// At a limit, the least recently answered entry of the lowest rank is evicted. So lookups that no rule matches never evict an allowed address.
/// </remarks>
/// <param name="changed">
/// Receives each change that the journal and the flows need. A renewal that only extends an answer is reported later, at the previously reported expiry.
/// </param>
internal sealed class AnswerTable(int maxNames, int maxAddresses, Action<DnsAnswer, AnswerChange> changed)
{
    /// <summary>The number of expired answers that keep their flows without a known connection, because conntrack may have lost an idle one.</summary>
    public const int MaxUnconfirmed = 256;

    /// <summary>An answer is kept for this long after its expiry and its last connection, so that a later denial can be explained by it.</summary>
    public static readonly TimeSpan ExpiredRetention = TimeSpan.FromDays(1);

    private readonly Dictionary<DnsAnswerKey, Entry> _entries = [];
    private readonly Dictionary<IpAddress, List<Entry>> _byAddress = [];
    private readonly Dictionary<string, int> _names = new(StringComparer.Ordinal);
    private readonly LinkedList<Entry>[] _ranks = [[], [], [], [], []];
    private readonly SortedSet<Entry> _byDeadline = new(Comparer<Entry>.Create((one, other) => (one.Due, one.Number).CompareTo((other.Due, other.Number))));
    private long _lastNumber;

    /// <summary>The eviction order: the first rank is evicted first.</summary>
    private enum Rank
    {
        /// <summary>Untrusted, or expired and without a connection.</summary>
        Inactive,

        /// <summary>Expired, and may have a connection.</summary>
        Unconfirmed,
        /// <summary>Valid, but no policy rule matches its names.</summary>
        Unmatched,

        /// <summary>Expired, and had a connection in the last conntrack dump.</summary>
        Connected,
        /// <summary>Valid, and a policy rule matches one of its names.</summary>
        Allowed,
    }

    /// <summary>The pod's rules with domain names. Setting them recomputes the entries' eviction ranks.</summary>
    public DomainClauses Clauses
    {
        get;
        set
        {
            field = value;
            foreach (var entry in _ranks[(int)Rank.Unmatched].Concat(_ranks[(int)Rank.Allowed]).OrderBy(e => e.Answer.At)
                .Concat(_ranks[(int)Rank.Unconfirmed]).Concat(_ranks[(int)Rank.Connected]).ToArray())
                UpdateRank(entry);
        }
    } = DomainClauses.None;

    public IEnumerable<IpAddress> Addresses => _byAddress.Keys;

    public int Count => _entries.Count;

    public int AllowedCount => _ranks[(int)Rank.Allowed].Count;

    public bool HasExpired => _ranks[(int)Rank.Unconfirmed].Count + _ranks[(int)Rank.Connected].Count > 0;

    public bool HasManyExpired => _ranks[(int)Rank.Unconfirmed].Count > 2 * MaxUnconfirmed;

    /// <summary>No answer is removed because of its age before this time.</summary>
    public DateTimeOffset RetainUntil { get; set; }

    public IEnumerable<DnsAnswer> All => _ranks.SelectMany(rank => rank).Select(entry => entry.Answer);

    public IEnumerable<DnsAnswer> Find(IpAddress address) => _byAddress.GetValueOrDefault(address)?.Select(entry => entry.Answer) ?? [];

    /// <summary>The clauses of the domain name rules that match an address, once for each of its names.</summary>
    public IEnumerable<DomainClause> ClausesOf(IpAddress address, DnsAnswerStatus status) =>
        _byAddress.GetValueOrDefault(address)?.Where(entry => entry.Answer.Status == status).SelectMany(entry => entry.Clauses) ?? [];

    /// <summary>The valid answers for these queried names.</summary>
    public IEnumerable<DnsAnswer> Find(IReadOnlySet<string> names) =>
        names.Any(_names.ContainsKey) ? All.Where(answer => answer.Status == DnsAnswerStatus.Valid && names.Contains(answer.Name)) : [];

    /// <summary>Ranks the expired answers by whether they have connections.</summary>
    /// <param name="connected">The targets of the pod's connections; null if they could not be listed.</param>
    /// <returns>The addresses whose flows may have changed.</returns>
    public List<IpAddress> SetConnected(IReadOnlySet<IpAddress>? connected, DateTimeOffset listedAt)
    {
        var moved = new List<IpAddress>();
        foreach (var entry in _ranks[(int)Rank.Connected].Where(entry => connected?.Contains(entry.Answer.Address) == false).ToArray())
            Move(entry, Rank.Unconfirmed);
        foreach (var entry in connected?.SelectMany(address => _byAddress.GetValueOrDefault(address) ?? []) ?? [])
        {
            entry.ConnectedAt = listedAt;
            if (entry.Answer.Status == DnsAnswerStatus.Expired && entry.RankIfExpired != Rank.Connected)
                Move(entry, Rank.Connected);
        }
        // An answer that was valid during the listing may have got a connection since.
        foreach (var entry in _ranks[(int)Rank.Unconfirmed].SkipLast(MaxUnconfirmed).Where(entry => entry.Answer.Expires < listedAt).ToArray())
            Move(entry, Rank.Inactive);
        return moved;

        void Move(Entry entry, Rank rank)
        {
            entry.RankIfExpired = rank;
            UpdateRank(entry);
            moved.Add(entry.Answer.Address);
        }
    }

    /// <returns>Whether it was reported as a change.</returns>
    public bool Add(DnsAnswer answer)
    {
        if (_entries.TryGetValue(answer.Key, out var existing))
            return Renew(existing, answer);

        while (_entries.Count >= maxAddresses || _names.Count >= maxNames && !_names.ContainsKey(answer.Name))
        {
            if (_ranks.Take((int)RankOf(answer, Clauses.Matches(answer)) + 1).FirstOrDefault(rank => rank.Count > 0)?.First!.Value is not { } oldest)
                return false;

            Remove(oldest, oldest.Answer.Status != DnsAnswerStatus.Valid ? AnswerChange.Forgotten
                : _entries.Count >= maxAddresses ? AnswerChange.EvictedByAddresses : AnswerChange.EvictedByNames);
        }

        var entry = _entries[answer.Key] = new Entry(answer, ++_lastNumber);
        _names[answer.Name] = _names.GetValueOrDefault(answer.Name) + 1;
        if (!_byAddress.TryAdd(answer.Address, [entry]))
            _byAddress[answer.Address].Add(entry);
        UpdateRank(entry);
        Report(entry);
        return true;
    }

    /// <summary>Reports the answers that were renewed or have expired since they were last reported, and forgets old ones.</summary>
    public void Expire(DateTimeOffset now, int limit)
    {
        for (; limit > 0 && _byDeadline.Min is { } entry && entry.Due <= now; limit--)
        {
            // An answer that may be in use is kept for another period, so that a clock step does not cut its connections.
            var mayBeInUse = entry.Answer.Status == DnsAnswerStatus.Valid || entry.RankIfExpired == Rank.Connected;
            if (DeadlineOf(entry) <= now && mayBeInUse)
                entry.ConnectedAt = now;

            if (DeadlineOf(entry) <= now && entry.Answer.Status != DnsAnswerStatus.Valid)
            {
                Remove(entry, AnswerChange.Forgotten);
                continue;
            }

            if (DeadlineOf(entry) <= now)
            {
                (entry.Answer, entry.RankIfExpired) = (entry.Answer with { Status = DnsAnswerStatus.Expired }, Rank.Unconfirmed);
                UpdateRank(entry);
            }

            Report(entry);
        }
    }

    /// <summary>Moves the deadlines with the wall clock, so that each valid answer keeps the time that it had left.</summary>
    public void OnClockStepBack(TimeSpan step, DateTimeOffset now)
    {
        RetainUntil = RetainUntil > now ? RetainUntil - step : RetainUntil;
        foreach (var entry in _entries.Values)
        {
            entry.ConnectedAt = entry.ConnectedAt > now ? now : entry.ConnectedAt;
            if (entry.Answer.Status == DnsAnswerStatus.Valid || entry.Answer.At > now)
                entry.Answer = entry.Answer.Backdate(step);
            Report(entry);
        }
    }

    public bool IsDue(DateTimeOffset now) => _byDeadline.Min?.Due <= now;

    private DateTimeOffset DeadlineOf(Entry entry) => entry.Answer.Status == DnsAnswerStatus.Valid ? entry.Answer.Expires
        : new[] { entry.Answer.Expires + ExpiredRetention, entry.ConnectedAt + ExpiredRetention, RetainUntil }.Max();

    private static Rank RankOf(DnsAnswer answer, bool isMatched, Rank ifExpired = Rank.Unconfirmed) => answer.Status switch
    {
        DnsAnswerStatus.Valid => isMatched ? Rank.Allowed : Rank.Unmatched,
        DnsAnswerStatus.Expired => ifExpired,
        _ => Rank.Inactive,
    };

    private bool Renew(Entry entry, DnsAnswer answer)
    {
        var earlier = entry.Answer;
        var isSame = earlier.Status == answer.Status && earlier.Aliases.SequenceEqual(answer.Aliases) && earlier.Resolver.HasValue == answer.Resolver.HasValue;
        // A client may still use an earlier answer with a longer TTL.
        entry.Answer = earlier.Status == answer.Status && earlier.Expires > answer.Expires
            ? answer with { Expires = earlier.Expires, TtlSeconds = Math.Max(earlier.TtlSeconds, answer.TtlSeconds) }
            : answer;
        UpdateRank(entry);
        // Such a renewal need not be journalled: after a restart, the answer is extended by the last reported TTL.
        if (isSame && answer.TtlSeconds <= entry.ReportedTtlSeconds)
            return false;

        Report(entry);
        return true;
    }

    private void Report(Entry entry)
    {
        _byDeadline.Remove(entry);
        (entry.Due, entry.ReportedTtlSeconds) = (DeadlineOf(entry), entry.Answer.TtlSeconds);
        _byDeadline.Add(entry);
        changed(entry.Answer, AnswerChange.Set);
    }

    private void Remove(Entry entry, AnswerChange reason)
    {
        var answer = entry.Answer;
        _entries.Remove(answer.Key);
        _byDeadline.Remove(entry);
        entry.Node.List!.Remove(entry.Node);
        if (--_names[answer.Name] == 0)
            _names.Remove(answer.Name);
        if (_byAddress[answer.Address].Remove(entry) && _byAddress[answer.Address].Count == 0)
            _byAddress.Remove(answer.Address);
        changed(answer, reason);
    }

    /// <summary>Recomputes an entry's eviction rank, and makes it the newest of that rank.</summary>
    private void UpdateRank(Entry entry)
    {
        entry.Node.List?.Remove(entry.Node);
        entry.Clauses = RankOf(entry.Answer, isMatched: true, entry.RankIfExpired) == Rank.Inactive ? [] : Clauses.Matching(entry.Answer);
        _ranks[(int)RankOf(entry.Answer, entry.Clauses.Length > 0, entry.RankIfExpired)].AddLast(entry.Node);
    }

    private sealed class Entry(DnsAnswer answer, long number)
    {
        public DnsAnswer Answer { get; set; } = answer;

        public long Number => number;

        /// <summary>The matching clauses. Cached because thousands of names may share an address, and each change of one reads them all.</summary>
        public DomainClause[] Clauses { get; set; } = [];

        /// <summary>When the last reported answer expires, or is forgotten.</summary>
        public DateTimeOffset Due { get; set; }

        public Rank RankIfExpired { get; set; } = Rank.Unconfirmed;

        public DateTimeOffset ConnectedAt { get; set; }

        public int ReportedTtlSeconds { get; set; }

        public LinkedListNode<Entry> Node => field ??= new(this);
    }
}

internal enum AnswerChange
{
    Set,
    Forgotten,
    EvictedByNames,
    EvictedByAddresses,
}
