using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>One pod's DNS answers, within its limits.</summary>
/// <remarks>
/// At a limit, the least recently answered entry of the lowest rank goes. So lookups that no rule matches never displace an allowed address.
/// </remarks>
/// <param name="changed">Gets each change that the journal and the flows need. Most renewals are reported only when the reported answer expires.</param>
internal sealed class AnswerTable(int maxNames, int maxAddresses, Action<DnsAnswer, AnswerChange> changed)
{
    /// <summary>An expired answer names long connections, and explains denials, for this long.</summary>
    public static readonly TimeSpan KeptAfterExpiry = TimeSpan.FromDays(1);

    private readonly Dictionary<DnsAnswerKey, Entry> _entries = [];
    private readonly Dictionary<IpAddress, List<Entry>> _byAddress = [];
    private readonly Dictionary<string, int> _names = new(StringComparer.Ordinal);
    private readonly LinkedList<Entry>[] _ranks = [[], [], []];
    private readonly SortedSet<Entry> _due = new(Comparer<Entry>.Create((one, other) => (one.Due, one.Number).CompareTo((other.Due, other.Number))));
    private long _numbers;

    private enum Rank
    {
        Inactive,
        Unmatched,
        Allowed,
    }

    /// <summary>Setting it ranks all entries again.</summary>
    public DomainClauses Clauses
    {
        get;
        set
        {
            field = value;
            foreach (var entry in _ranks[(int)Rank.Unmatched].Concat(_ranks[(int)Rank.Allowed]).OrderBy(e => e.Answer.At).ToArray())
                Link(entry);
        }
    } = DomainClauses.None;

    public IEnumerable<IpAddress> Addresses => _byAddress.Keys;

    public int Count => _entries.Count;

    public int AllowedCount => _ranks[(int)Rank.Allowed].Count;

    public IEnumerable<DnsAnswer> All => _ranks.SelectMany(rank => rank).Select(entry => entry.Answer);

    public IEnumerable<DnsAnswer> Find(IpAddress address) => _byAddress.GetValueOrDefault(address)?.Select(entry => entry.Answer) ?? [];

    /// <summary>The clauses that an address is in, once for each of its names.</summary>
    public IEnumerable<DomainClause> ClausesOf(IpAddress address) => _byAddress.GetValueOrDefault(address)?.SelectMany(entry => entry.Clauses) ?? [];

    /// <returns>Whether it was reported as a change.</returns>
    public bool Add(DnsAnswer answer)
    {
        if (_entries.TryGetValue(answer.Key, out var known))
            return Renew(known, answer);

        while (_entries.Count >= maxAddresses || _names.Count >= maxNames && !_names.ContainsKey(answer.Name))
        {
            if (_ranks.Take((int)RankOf(answer, Clauses.Match(answer)) + 1).FirstOrDefault(rank => rank.Count > 0)?.First!.Value is not { } oldest)
                return false;

            Remove(oldest, oldest.Answer.Status != DnsAnswerStatus.Valid ? AnswerChange.Forgotten
                : _entries.Count >= maxAddresses ? AnswerChange.EvictedByAddresses : AnswerChange.EvictedByNames);
        }

        var entry = _entries[answer.Key] = new Entry(answer, ++_numbers);
        _names[answer.Name] = _names.GetValueOrDefault(answer.Name) + 1;
        if (!_byAddress.TryAdd(answer.Address, [entry]))
            _byAddress[answer.Address].Add(entry);
        Link(entry);
        Report(entry);
        return true;
    }

    /// <summary>Reports the answers that were renewed or have expired since they were last reported, and forgets old ones.</summary>
    public void Expire(DateTimeOffset now, int limit)
    {
        for (; limit > 0 && _due.Min is { } entry && entry.Due <= now; limit--)
        {
            if (DueOf(entry.Answer) <= now && entry.Answer.Status != DnsAnswerStatus.Valid)
            {
                Remove(entry, AnswerChange.Forgotten);
                continue;
            }

            if (DueOf(entry.Answer) <= now)
            {
                entry.Answer = entry.Answer with { Status = DnsAnswerStatus.Expired };
                Link(entry);
            }

            Report(entry);
        }
    }

    public bool IsDue(DateTimeOffset now) => _due.Min?.Due <= now;

    private static DateTimeOffset DueOf(DnsAnswer answer) => answer.Status == DnsAnswerStatus.Valid ? answer.Expires : answer.Expires + KeptAfterExpiry;

    private static Rank RankOf(DnsAnswer answer, bool isMatched) =>
        answer.Status != DnsAnswerStatus.Valid ? Rank.Inactive : isMatched ? Rank.Allowed : Rank.Unmatched;

    private bool Renew(Entry entry, DnsAnswer answer)
    {
        var earlier = entry.Answer;
        var isSame = earlier.Status == answer.Status && earlier.Aliases.SequenceEqual(answer.Aliases) && earlier.Resolver.HasValue == answer.Resolver.HasValue;
        // A client may still use an earlier answer with a longer TTL.
        entry.Answer = earlier.Status == answer.Status && earlier.Expires > answer.Expires ? answer with { Expires = earlier.Expires } : answer;
        Link(entry);
        // After a restart, the reported TTL stands for the renewals that were not reported.
        if (isSame && answer.TtlSeconds <= entry.ReportedTtlSeconds)
            return false;

        Report(entry);
        return true;
    }

    private void Report(Entry entry)
    {
        _due.Remove(entry);
        (entry.Due, entry.ReportedTtlSeconds) = (DueOf(entry.Answer), entry.Answer.TtlSeconds);
        _due.Add(entry);
        changed(entry.Answer, AnswerChange.Set);
    }

    private void Remove(Entry entry, AnswerChange why)
    {
        var answer = entry.Answer;
        _entries.Remove(answer.Key);
        _due.Remove(entry);
        entry.Node.List!.Remove(entry.Node);
        if (--_names[answer.Name] == 0)
            _names.Remove(answer.Name);
        if (_byAddress[answer.Address].Remove(entry) && _byAddress[answer.Address].Count == 0)
            _byAddress.Remove(answer.Address);
        changed(answer, why);
    }

    /// <summary>Makes an entry the newest of its rank.</summary>
    private void Link(Entry entry)
    {
        entry.Node.List?.Remove(entry.Node);
        entry.Clauses = Clauses.Allowing(entry.Answer);
        _ranks[(int)RankOf(entry.Answer, entry.Clauses.Length > 0)].AddLast(entry.Node);
    }

    private sealed class Entry(DnsAnswer answer, long number)
    {
        public DnsAnswer Answer { get; set; } = answer;

        public long Number => number;

        /// <summary>Kept because thousands of names may share an address, and each change of one reads them all.</summary>
        public DomainClause[] Clauses { get; set; } = [];

        /// <summary>When the last reported answer expires, or is forgotten.</summary>
        public DateTimeOffset Due { get; set; }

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
