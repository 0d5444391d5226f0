using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Tracks how long other nodes' hosts have not responded to probes, regardless of their agents.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class PeerLiveness(IMachineProbe probe, TimeProvider time)
{
    /// <summary>A process that was paused sees a long silence but few probes, which is not enough to declare a failure.</summary>
    private const int MinFailedProbes = 3;

    private readonly Dictionary<NodeName, Peer> _peers = [];

    /// <param name="LastAnswer">When the last answered probe was sent.</param>
    /// <param name="Unanswered">How many probes have gone unanswered since.</param>
    /// <param name="Unasked">How many probes could not be sent.</param>
    private sealed record Peer(long LastAnswer, int Unanswered, int Unasked);

    /// <summary>Probes these hosts in parallel, and forgets all others.</summary>
    public async Task AskAsync(IReadOnlyDictionary<NodeName, IpAddress> machines, TimeSpan within, CancellationToken cancellationToken)
    {
        foreach (var gone in _peers.Keys.Where(n => !machines.ContainsKey(n)).ToList())
            _peers.Remove(gone);
        await Task.WhenAll(machines.Select(m => AskAsync(m.Key, m.Value, within, cancellationToken)));
    }

    /// <returns>Null if the host responds, or has never responded, in which case a firewall may be blocking the probes.</returns>
    public TimeSpan? UnansweredFor(NodeName node) =>
        _peers.GetValueOrDefault(node) is { Unanswered: >= MinFailedProbes } peer ? time.GetElapsedTime(peer.LastAnswer) : null;

    /// <summary>The same, but also counts probes that this host could not send.</summary>
    public TimeSpan? UnreachableFor(NodeName node) =>
        _peers.GetValueOrDefault(node) is { } peer && peer.Unanswered + peer.Unasked >= MinFailedProbes ? time.GetElapsedTime(peer.LastAnswer) : null;

    /// <summary>Whether the host answered the last probe.</summary>
    public bool Answers(NodeName node) => _peers.GetValueOrDefault(node) is { Unanswered: 0, Unasked: 0 };

    /// <summary>Whether any host other than the given node's answered the last probe.</summary>
    public bool AnyAnswersBut(NodeName node) => _peers.Keys.Any(p => p != node && Answers(p));

    private async Task AskAsync(NodeName node, IpAddress machine, TimeSpan within, CancellationToken cancellationToken)
    {
        var sentAt = time.GetTimestamp();
        switch (await probe.PingAsync(machine, within, cancellationToken))
        {
            case PingResult.Alive:
                _peers[node] = new Peer(sentAt, 0, 0);
                break;
            case PingResult.Silent when _peers.GetValueOrDefault(node) is { } peer:
                _peers[node] = peer with { Unanswered = peer.Unanswered + 1 };
                break;
            case PingResult.Unknown when _peers.GetValueOrDefault(node) is { } peer:
                _peers[node] = peer with { Unasked = peer.Unasked + 1 };
                break;
        }
    }
}
