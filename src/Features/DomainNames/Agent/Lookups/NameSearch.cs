using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>The failed queries of one lookup and its repetitions: a name, tried bare and with each of the pod's search domains.</summary>
/// <remarks>
/// The agent can't read the pod's resolv.conf. But the kubelet begins each list with the cluster's three domains, NAMESPACE.svc.DOMAIN, svc.DOMAIN and
/// DOMAIN, so the first query reveals the bare name. A search without them is named after its shortest query.
/// </remarks>
internal sealed class NameSearch(LookupAnswer first)
{
    /// <summary>Kubernetes allows 32 search domains.</summary>
    private const int MaxSteps = 33;

    private readonly List<Step> _steps = [];
    private readonly string _firstName = first.Name;
    private (string Namespace, string Domain)? _cluster;

    /// <summary>The name that the application asked for, as far as it is known.</summary>
    public string Name { get; private set; } = first.Name;

    public DateTimeOffset StartedAt { get; } = first.At;

    /// <summary>When it last reached a new step, succeeded or was reported.</summary>
    public DateTimeOffset ChangedAt { get; private set; } = first.At;

    public bool HasSucceeded { get; private set; }

    /// <summary>Whether a name lacks one type of address, and may have the other. Some clients search for each type separately.</summary>
    public bool MayHaveAddress => _steps.Exists(step => step.MayHaveAddress);

    public bool HasClusterDomains => _cluster is not null;

    /// <summary>Whether one NXDOMAIN in the pod's namespace is all there is. That is an absolute name, or a client that stopped in mid-list.</summary>
    public bool IsAmbiguous => HasClusterDomains && _steps is [{ Error: FailedLookup.NoSuchName, Count: 1, WasReported: false }];

    /// <summary>Whether the client went on to the bare name, which shows that all search domains have failed.</summary>
    public bool IsExhausted => _steps is [_, _, _, _, ..] && IndexOf(Name) > 0 && ClusterSteps().Count() == 3;

    /// <summary>Whether a failure is certain even if some answers were lost.</summary>
    public bool IsConclusive => IsExhausted || _steps is [{ IsServerError: true }];

    public static bool IsPrefix(string name, string longer) =>
        longer.Length > name.Length && longer[name.Length] == '.' && longer.StartsWith(name, StringComparison.Ordinal);

    /// <summary>Whether a queried name can be one of its steps. An exhausted search gets no new ones.</summary>
    public bool Includes(string name) => (name == Name || IsPrefix(Name, name)) && (IndexOf(name) >= 0 || !IsExhausted);

    /// <summary>Whether this is the search for a bare name, possibly one that was tried first and mistaken for a query with a search domain.</summary>
    public bool IsFor(string name) => Name == name || _steps.Count == 1 && _firstName == name;

    public void SetName(string name, (string Namespace, string Domain)? cluster) => (Name, _cluster) = (name, cluster);

    public void Add(LookupAnswer failure)
    {
        var index = IndexOf(failure.Name);
        if (HasSucceeded || index < 0 && _steps.Count == MaxSteps)
            return;
        if (index < 0 || IsAmbiguous)
            ChangedAt = failure.At;
        if (index < 0)
            _steps.Add(new Step(HashOf(failure.Name)));
        _steps[index < 0 ? ^1 : index].Add(failure);
    }

    public void OnSuccess(LookupAnswer success)
    {
        // With unknown search domains, any name with the same first label may be the next step.
        var isRelated = Includes(success.Name) || !HasClusterDomains && FirstLabel(Name).SequenceEqual(FirstLabel(success.Name));
        if (isRelated && !HasSucceeded)
            (HasSucceeded, ChangedAt) = (true, success.At);
    }

    /// <summary>Returns the failures since the last call; null if there are none, or if the search is unfinished.</summary>
    /// <param name="isNamespace">Whether a label is known to name a namespace.</param>
    public LookupFailure? TakeFailure(Func<string, bool> isNamespace, DateTimeOffset now)
    {
        var bare = IndexOf(Name);
        var last = _steps[bare < 0 ? ^1 : bare];
        if (last.Count == 0 || ErrorOf(last, bare >= 0, isNamespace) is not { } error)
            return null;

        // A client that repeats the first step, and never takes the second, asks for an absolute name.
        var name = _steps is [{ Error: FailedLookup.NoSuchName }] ? _firstName : Name;
        ChangedAt = now;
        return last.Take(new FailedLookup(name, error));
    }

    private static int HashOf(string name) => name.GetHashCode(StringComparison.Ordinal);

    private static ReadOnlySpan<char> FirstLabel(string name) => name.IndexOf('.') is >= 0 and var dot ? name.AsSpan(0, dot) : name;

    private string? ErrorOf(Step last, bool isBare, Func<string, bool> isNamespace)
    {
        if (last.Error is null || _cluster is null || _steps.Count == 1)
            return last.Error;

        var inCluster = ClusterSteps().ToArray();
        // Only the cluster's domains can have such a name. Upstream servers refuse it in various ways, and some clients don't ask them.
        if (inCluster.Count(step => step.Error == FailedLookup.NoSuchName) == 3 && IsClusterName(isNamespace))
            return FailedLookup.NoSuchName;
        if (last.IsServerError)
            return last.Error;
        if (Array.Find(inCluster, step => step.IsServerError) is { } broken)
            return broken.Error;
        return isBare && inCluster.Length == 3 || last.Error == FailedLookup.NoAddress && inCluster.Contains(last) ? last.Error : null;
    }

    private bool IsClusterName(Func<string, bool> isNamespace) => Name.Split('.') switch
    {
        [_] or [.., "svc"] => true,
        [_, var ns] => isNamespace(ns),
        _ => false,
    };

    private IEnumerable<Step> ClusterSteps() => _cluster is var (ns, domain)
        ? new[] { $"{Name}.{ns}.svc.{domain}", $"{Name}.svc.{domain}", $"{Name}.{domain}" }.Select(IndexOf).Where(i => i >= 0).Select(i => _steps[i])
        : [];

    private int IndexOf(string name)
    {
        var hash = HashOf(name);
        for (var i = 0; i < _steps.Count; i++)
        {
            if (_steps[i].NameHash == hash)
                return i;
        }
        return -1;
    }

    /// <summary>The latest errors for one queried name. It keeps only a hash of the name, to bound the memory.</summary>
    private sealed class Step(int nameHash)
    {
        private (string? Error, int Count) _a, _aaaa;
        private ConnectionTuple _query;
        private DateTimeOffset _at;

        public int NameHash => nameHash;

        public int Count => Math.Max(_a.Count, _aaaa.Count);

        public bool WasReported { get; private set; }

        public bool MayHaveAddress => (_a.Error, _aaaa.Error) is (FailedLookup.NoAddress, null) or (null, FailedLookup.NoAddress);

        /// <summary>Null if only AAAA has failed for an IPv4 client. Many servers mishandle that type (RFC 4074), and the client uses the A records.</summary>
        public string? Error => _a.Error is null && !_query.Source.IsV6 ? null : _a.Error is null or FailedLookup.NoAddress ? _aaaa.Error : _a.Error;

        public bool IsServerError => Error is not (null or FailedLookup.NoSuchName or FailedLookup.NoAddress);

        public void Add(LookupAnswer failure)
        {
            if (Count == 0)
                _at = failure.At;
            _query = failure.Query;
            ref var type = ref failure.IsAaaa ? ref _aaaa : ref _a;
            type = (failure.Error, type.Count + 1);
        }

        public LookupFailure Take(FailedLookup lookup)
        {
            var failure = new LookupFailure(_query, lookup, _at, Count);
            (_a.Count, _aaaa.Count, WasReported) = (0, 0, true);
            return failure;
        }
    }
}
