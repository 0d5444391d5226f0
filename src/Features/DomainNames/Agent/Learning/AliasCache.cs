namespace Fabric.DomainNames.Agent;

/// <summary>The CNAME, SRV, SVCB and HTTPS records that one pod may have cached. With such a record, the pod queries only its target.</summary>
/// <param name="isAllowed">Whether a policy rule matches the name. Such records are evicted last.</param>
internal sealed class AliasCache(int maxTargets, Func<string, bool> isAllowed)
{
    /// <summary>Limits the names that point to one target, and the answers that are derived from one answer.</summary>
    private const int MaxNames = 32;

    private readonly Dictionary<string, List<Link>> _byTarget = new(StringComparer.Ordinal);

    /// <returns>False if the record was only renewed.</returns>
    public bool Add(string name, string target, DateTimeOffset expires, DateTimeOffset now)
    {
        if (!_byTarget.TryGetValue(target, out var links))
        {
            if (_byTarget.Count >= maxTargets)
                Evict(now);
            _byTarget[target] = links = [];
        }
        links.RemoveAll(link => link.Expires <= now);
        if (links.FindIndex(link => link.Name == name) is >= 0 and var index)
        {
            links[index] = new Link(name, Later(expires, links[index].Expires));
            return false;
        }
        links.Add(new Link(name, expires));
        if (links.Count > MaxNames)
            links.RemoveAt(Math.Max(0, links.FindIndex(link => !isAllowed(link.Name))));
        return true;
    }

    /// <summary>Adds the CNAME chain of an answer from the journal, which has only one expiry for all its records.</summary>
    public void Restore(DnsAnswer answer, DateTimeOffset now)
    {
        var expires = answer.AliasesExpire ?? answer.Expires;
        if (!answer.Key.IsTrusted || expires <= now)
            return;
        foreach (var (name, target) in answer.Names.Zip(answer.Aliases))
            Add(name, target, expires, now);
    }

    public void OnClockStepBack(TimeSpan step)
    {
        foreach (var links in _byTarget.Values)
        {
            for (var index = 0; index < links.Count; index++)
                links[index] = links[index] with { Expires = links[index].Expires - step };
        }
    }

    /// <summary>The answers that the pod can put together from this one and its cached records.</summary>
    public List<DnsAnswer> Derive(DnsAnswer answer, DateTimeOffset now)
    {
        var derived = new List<DnsAnswer>();
        if (!answer.Names.Any(_byTarget.ContainsKey))
            return derived;
        var seen = answer.Names.ToHashSet(StringComparer.Ordinal);
        Extend(answer, derived, seen, now);
        // Other cached names may point into the middle of this CNAME chain, and can be many. Keep only those that a rule allows, and only if no rule
        // allows this answer already.
        for (var index = 0; index < answer.Aliases.Length && !answer.Names.Any(isAllowed); index++)
        {
            var viaAlias = new List<DnsAnswer>();
            Extend(answer with { Name = answer.Aliases[index], Aliases = answer.Aliases[(index + 1)..] }, viaAlias, seen, now);
            derived.AddRange(viaAlias.Where(other => isAllowed(other.Name)));
        }
        return derived;
    }

    private static DateTimeOffset Later(DateTimeOffset one, DateTimeOffset other) => one > other ? one : other;

    private void Extend(DnsAnswer answer, List<DnsAnswer> derived, HashSet<string> seen, DateTimeOffset now)
    {
        foreach (var link in _byTarget.GetValueOrDefault(answer.Name) ?? [])
        {
            if (link.Expires <= now || derived.Count == MaxNames || !seen.Add(link.Name))
                continue;
            var extended = answer with
            {
                Name = link.Name,
                Aliases = [.. answer.Names],
                Expires = link.Expires < answer.Expires ? link.Expires : answer.Expires,
                AliasesExpire = Later(link.Expires, answer.AliasesExpire ?? default),
            };
            derived.Add(extended);
            Extend(extended, derived, seen, now);
        }
    }

    /// <summary>Evicts a quarter of the entries at once, so that they are rarely sorted.</summary>
    private void Evict(DateTimeOffset now)
    {
        var leastNeeded = _byTarget.OrderBy(target => target.Value.Any(link => link.Expires > now && isAllowed(link.Name)))
            .ThenBy(target => target.Value.Max(link => link.Expires));
        foreach (var (target, _) in leastNeeded.Take(maxTargets / 4 + 1).ToArray())
            _byTarget.Remove(target);
    }

    private sealed record Link(string Name, DateTimeOffset Expires);
}
