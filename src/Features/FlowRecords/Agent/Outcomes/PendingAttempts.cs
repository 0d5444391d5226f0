using Fabric.DomainNames;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Tracks new conntrack entries until their outcomes are known, and counts each at the time when it began. One thread at a time.</summary>
internal sealed class PendingAttempts(ConnectionSums sums, OutcomeHints hints)
{
    /// <summary>The limit of tracked new attempts; further successes are not counted. As many entries again are reserved for unanswered attempts.</summary>
    public const int MaxNew = 16_384;

    /// <summary>After this time an attempt counts as unanswered. Linux has sent its SYN at least twice by then.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);

    /// <summary>How long to wait for an attempt's ICMP error or NAT event before classifying it.</summary>
    private static readonly TimeSpan s_hintDelay = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ulong, Attempt> _attempts = [];

    /// <summary>The UDP servers that have answered a client. A missing reply counts as a failure only for them, since other servers may never reply.</summary>
    private readonly RecentMap<bool> _responsiveServers = new(MaxNew, TimeSpan.FromMinutes(10));

    private int _dumpNumber;

    /// <param name="weight">The number of attempts that a sampled one stands for.</param>
    public void Begin(ulong id, uint weight, DateTimeOffset now)
    {
        if (_attempts.Count < MaxNew)
            _attempts.TryAdd(id, new Attempt(now, weight, _dumpNumber, HasFailed: false));
    }

    /// <summary>Ignores an attempt that an earlier agent has counted.</summary>
    public void Skip(ulong id)
    {
        if (_attempts.Count < 2 * MaxNew)
            _attempts[id] = new Attempt(default, 0, _dumpNumber, HasFailed: true);
    }

    public DateTimeOffset? StartOf(ulong id) => _attempts.TryGetValue(id, out var attempt) ? attempt.StartedAt : null;

    public void OnReplied(ulong id, in ConnectionKey key, DateTimeOffset now)
    {
        if (!_attempts.Remove(id, out var attempt) || attempt.Weight == 0)
            return;
        sums.Add(key, TrafficOutcome.Established, attempt.Weight, attempt.HasFailed ? now : attempt.StartedAt);
        RememberServer(key, now);
    }

    /// <summary>Handles a dumped entry that has no reply, or only a reset.</summary>
    public void OnUnreplied(ulong id, in ConnectionKey key, ushort sourcePort, bool isReset, DateTimeOffset now)
    {
        if (!_attempts.TryGetValue(id, out var attempt))
        {
            if (_attempts.Count >= 2 * MaxNew || !ExpectsAnswer(key))
                return;
            attempt = new Attempt(now, 1, _dumpNumber, HasFailed: false);
        }
        var hasFailed = attempt.HasFailed
            || now - attempt.StartedAt >= s_hintDelay && TryRecordFailure(attempt with { Weight = 1 }, key, sourcePort, isReset, now);
        _attempts[id] = attempt with { DumpNumber = _dumpNumber, HasFailed = hasFailed };
    }

    /// <summary>Handles an entry that was destroyed without a reply, or with only a reset.</summary>
    public void OnDestroyed(ulong id, in ConnectionKey key, ushort sourcePort, bool isReset, uint weight, DateTimeOffset now)
    {
        var isKnown = _attempts.Remove(id, out var attempt);
        if (isKnown ? !attempt.HasFailed : isReset)
            TryRecordFailure(new Attempt(isKnown ? attempt.StartedAt : now, weight, _dumpNumber, HasFailed: false), key, sourcePort, isReset, now);
    }

    /// <summary>Removes the entries that were missing from two consecutive conntrack dumps.</summary>
    public void EndDump()
    {
        foreach (var (id, attempt) in _attempts)
        {
            if (attempt.DumpNumber < _dumpNumber - 1)
                _attempts.Remove(id);
        }
        _dumpNumber++;
    }

    private static bool ExpectsAnswer(in ConnectionKey key) =>
        key is { Protocol: PortRange.Tcp or PortRange.Sctp or 1 or 58 } or { Port: DnsLayout.DnsPort } or { OriginalTarget.Port: DnsLayout.DnsPort };

    private static int ClientAndServerHash(in ConnectionKey key) => HashCode.Combine(key.Zone, key.Source, key.Target, key.Port);

    private void RememberServer(in ConnectionKey key, DateTimeOffset now)
    {
        if (key.Protocol != PortRange.Udp || ExpectsAnswer(key))
            return;
        _responsiveServers.Expire(now);
        _responsiveServers.Set(ClientAndServerHash(key), true);
    }

    private bool TryRecordFailure(Attempt attempt, in ConnectionKey key, ushort sourcePort, bool isReset, DateTimeOffset now)
    {
        var error = isReset ? TrafficOutcome.Refused : hints.ErrorOf(key, sourcePort);
        _responsiveServers.Expire(now);
        if (error is null && !((ExpectsAnswer(key) || _responsiveServers.Get(ClientAndServerHash(key))) && now - attempt.StartedAt >= s_timeout))
            return false;
        if (error is null)
            RememberServer(key, now);
        // If the host translated the attempt, it is counted with the host's conntrack entry instead.
        var isTranslated = hints.IsTranslated(key, sourcePort);
        if (isTranslated != true && error is null && sums.LeavesPodNetwork(key))
            hints.OnUnansweredOutside(key, sourcePort, attempt.StartedAt);
        if (isTranslated != true)
            sums.Add(key with { IsUntranslated = isTranslated == false }, error ?? TrafficOutcome.Unanswered, attempt.Weight, attempt.StartedAt);
        return true;
    }

    private readonly record struct Attempt(DateTimeOffset StartedAt, uint Weight, int DumpNumber, bool HasFailed);
}
