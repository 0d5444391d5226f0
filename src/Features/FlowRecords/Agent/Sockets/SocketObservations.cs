using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>What one socket has shown since it was last read.</summary>
/// <param name="Zone">The conntrack zone of the pod's network; 0 for the host.</param>
/// <param name="Target">The address that the client dialled, if the socket is the client's.</param>
internal sealed record SocketObservation(ushort Zone, IpAddress Source, ushort SourcePort, IpAddress Target, ushort Port, DateTimeOffset At)
{
    public TrafficOutcome? Outcome { get; init; }

    /// <summary>Whether the failure was counted before, and still lasts.</summary>
    public bool IsRepeated { get; init; }

    public TcpStatistics? Statistics { get; init; }

    public bool IsFromServer { get; init; }
}

/// <summary>Holds the sockets' observations until conntrack has been read too, and then adds them to their connections' sums. One thread at a time.</summary>
internal sealed class SocketObservations(ConnectionSums sums, ConnectionIndex index)
{
    private const int MaxPending = 8192;

    private readonly Queue<(SocketObservation Observation, DateTimeOffset ReadAt)> _pending = [];

    /// <summary>The servers that have replied lately.</summary>
    private readonly RecentMap<bool> _responsiveServers = new(MaxPending, TimeSpan.FromMinutes(10));

    public ProbeTraffic? Probes { get; init; }

    public void Add(SocketObservation observation, DateTimeOffset now)
    {
        if (Probes?.Includes(observation.Source, PortRange.Tcp, observation.SourcePort, observation.Target, observation.Port) == true)
            return;
        if (observation.Statistics?.Replies is not null)
            _responsiveServers.SetNewest(HashCode.Combine(observation.Target, observation.Port), true);
        // Half of the capacity is reserved for failures.
        if (_pending.Count < (observation.Outcome is null ? MaxPending / 2 : MaxPending))
            _pending.Enqueue((observation, now));
    }

    public bool HasReplied(IpAddress server, ushort port) => _responsiveServers.Get(HashCode.Combine(server, port));

    /// <param name="trackedUntil">Conntrack's connections from before this time have been read.</param>
    /// <param name="isIndexComplete">Whether every attempt that reached the datapath was seen.</param>
    public void Release(DateTimeOffset trackedUntil, bool isIndexComplete, HostTraffic host, DateTimeOffset now)
    {
        while (_pending.TryPeek(out var next) && (next.ReadAt <= trackedUntil || (now - next.ReadAt).Duration() > TimeSpan.FromMinutes(1)))
            Record(_pending.Dequeue().Observation, isIndexComplete && next.ReadAt <= trackedUntil, host);
        index.Expire(now);
        _responsiveServers.Expire(now);
    }

    private void Record(SocketObservation seen, bool isIndexComplete, HostTraffic host)
    {
        var isTracked = index.Contains(seen.Source, seen.SourcePort);
        // Conntrack has the outcome of a tracked attempt. A healthy connection that it lacks ends in the pod, as at a sidecar.
        if (seen.Outcome == TrafficOutcome.Untracked ? isTracked || !isIndexComplete : seen.Outcome is null && !isTracked)
            return;
        var key = (seen.IsFromServer ? null : index.FindTranslation(seen.Source, seen.SourcePort, seen.Target, seen.Port))
            ?? new ConnectionKey(seen.Zone, PortRange.Tcp, seen.Source, seen.Target, seen.Port) { IsUntranslated = true };
        if (key is { Zone: 0, OriginalTarget: null } && !host.Includes(key))
        {
            if (!host.IsToCluster(key))
                return;
            key = key with { Zone = (ushort)sums.DefaultZone };
        }
        if (seen.Outcome is { } outcome)
            sums.Add(key, outcome, seen.IsRepeated ? 0 : 1, seen.At);
        if (seen.Statistics is { } statistics)
            sums.Add(key, statistics, seen.At);
    }
}
