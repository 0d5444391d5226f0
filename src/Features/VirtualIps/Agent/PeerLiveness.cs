using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Tracks how long other nodes' hosts have not responded to probes, regardless of their agents.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class PeerLiveness(IHostProbe probe, TimeProvider time)
{
    /// <summary>A process that was paused sees a long silence but few probes, which is not enough to declare a failure.</summary>
    private const int MinFailedProbes = 3;

    private readonly Dictionary<NodeName, Peer> _peers = [];

    /// <param name="LastSuccessAt">When the last answered probe was sent.</param>
    /// <param name="Unanswered">How many probes have gone unanswered since.</param>
    /// <param name="Unsent">How many probes could not be sent.</param>
    private sealed record Peer(long LastSuccessAt, int Unanswered, int Unsent);

    /// <summary>Probes these hosts in parallel, and forgets all others.</summary>
    public async Task ProbeAsync(IReadOnlyDictionary<NodeName, IpAddress> hosts, TimeSpan timeout, CancellationToken cancellationToken)
    {
        foreach (var gone in _peers.Keys.Where(n => !hosts.ContainsKey(n)).ToList())
            _peers.Remove(gone);
        await Task.WhenAll(hosts.Select(m => ProbeAsync(m.Key, m.Value, timeout, cancellationToken)));
    }

    /// <returns>Null if the host responds, or has never responded, in which case a firewall may be blocking the probes.</returns>
    public TimeSpan? UnansweredFor(NodeName node) =>
        _peers.GetValueOrDefault(node) is { Unanswered: >= MinFailedProbes } peer ? time.GetElapsedTime(peer.LastSuccessAt) : null;

    /// <summary>The same, but also counts probes that this host could not send.</summary>
    public TimeSpan? UnreachableFor(NodeName node) =>
        _peers.GetValueOrDefault(node) is { } peer && peer.Unanswered + peer.Unsent >= MinFailedProbes ? time.GetElapsedTime(peer.LastSuccessAt) : null;

    /// <summary>Whether the host answered the last probe.</summary>
    public bool IsReachable(NodeName node) => _peers.GetValueOrDefault(node) is { Unanswered: 0, Unsent: 0 };

    /// <summary>Whether any host other than the given node's answered the last probe.</summary>
    public bool AnyReachableExcept(NodeName node) => _peers.Keys.Any(p => p != node && IsReachable(p));

    private async Task ProbeAsync(NodeName node, IpAddress host, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var sentAt = time.GetTimestamp();
        switch (await probe.PingAsync(host, timeout, cancellationToken))
        {
            case PingResult.Alive:
                _peers[node] = new Peer(sentAt, 0, 0);
                break;
            case PingResult.Silent when _peers.GetValueOrDefault(node) is { } peer:
                _peers[node] = peer with { Unanswered = peer.Unanswered + 1 };
                break;
            case PingResult.Unknown when _peers.GetValueOrDefault(node) is { } peer:
                _peers[node] = peer with { Unsent = peer.Unsent + 1 };
                break;
        }
    }
}
