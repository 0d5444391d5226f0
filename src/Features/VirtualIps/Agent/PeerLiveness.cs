using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>How long other nodes' machines have not answered this one, whatever their agents do.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class PeerLiveness(IMachineProbe probe, TimeProvider time)
{
    /// <summary>A process that was paused finds a long silence and few questions: it can't judge yet.</summary>
    private const int LeastQuestions = 3;

    private readonly Dictionary<NodeName, Peer> _peers = [];

    /// <param name="LastAnswer">When the last question was asked that was answered.</param>
    /// <param name="Unanswered">How many have been asked since.</param>
    /// <param name="Unasked">How many could not even be asked.</param>
    private sealed record Peer(long LastAnswer, int Unanswered, int Unasked);

    /// <summary>Asks these machines, all at once, and forgets about all others.</summary>
    public async Task AskAsync(IReadOnlyDictionary<NodeName, IpAddress> machines, TimeSpan within, CancellationToken cancellationToken)
    {
        foreach (var gone in _peers.Keys.Where(n => !machines.ContainsKey(n)).ToList())
            _peers.Remove(gone);
        await Task.WhenAll(machines.Select(m => AskAsync(m.Key, m.Value, within, cancellationToken)));
    }

    /// <returns>Null if the machine answers, or has never answered: a firewall may be in the way then.</returns>
    public TimeSpan? SilenceOf(NodeName node) =>
        _peers.GetValueOrDefault(node) is { Unanswered: >= LeastQuestions } peer ? time.GetElapsedTime(peer.LastAnswer) : null;

    /// <summary>The same, whether the other machine is silent or this one could not ask.</summary>
    public TimeSpan? NoWordFrom(NodeName node) =>
        _peers.GetValueOrDefault(node) is { } peer && peer.Unanswered + peer.Unasked >= LeastQuestions ? time.GetElapsedTime(peer.LastAnswer) : null;

    /// <summary>Whether the machine has answered the last question.</summary>
    public bool Answers(NodeName node) => _peers.GetValueOrDefault(node) is { Unanswered: 0, Unasked: 0 };

    /// <summary>Whether any machine but this one has answered the last question.</summary>
    public bool AnyAnswersBut(NodeName node) => _peers.Keys.Any(p => p != node && Answers(p));

    private async Task AskAsync(NodeName node, IpAddress machine, TimeSpan within, CancellationToken cancellationToken)
    {
        var asked = time.GetTimestamp();
        switch (await probe.AskAsync(machine, within, cancellationToken))
        {
            case MachineAnswer.Alive:
                _peers[node] = new Peer(asked, 0, 0);
                break;
            case MachineAnswer.Silent when _peers.GetValueOrDefault(node) is { } peer:
                _peers[node] = peer with { Unanswered = peer.Unanswered + 1 };
                break;
            case MachineAnswer.Unknown when _peers.GetValueOrDefault(node) is { } peer:
                _peers[node] = peer with { Unasked = peer.Unasked + 1 };
                break;
        }
    }
}
