using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Builds the responses that the agent's admin API would have given at a past moment.</summary>
public sealed class PastAnswers
{
    private readonly NodeHistory _history;
    private readonly StateAt _at;
    private readonly StreamTimes _times;

    private PastAnswers(NodeHistory history, StateAt at)
    {
        _history = history;
        _at = at;
        _times = new StreamTimes(history.Journal, NodeHistory.Catalog);
    }

    /// <summary>The node's state at the moment.</summary>
    public StateAt At => _at;

    public NodeHistory History => _history;

    /// <param name="at">The journal's newest moment if null.</param>
    /// <exception cref="HistoryException">The moment is outside the journal's range.</exception>
    public static async Task<PastAnswers> AtAsync(NodeHistory history, EventBound? at, CancellationToken cancellationToken)
    {
        var past = await history.StateAsync(at, cancellationToken);
        return past.State.Agent is { } agent
            ? new PastAnswers(history, new StateAt(past.Moment.Time, agent.Node, past.State, AsOf(history, past)))
            : throw new HistoryException($"no agent had started yet at #{past.Moment.Ordering}");
    }

    /// <summary>Builds the part of a response that identifies the moment it describes.</summary>
    public static AsOfAnswer AsOf(NodeHistory history, PastState past) => AsOf(history, past.Moment) with { StoppedAt = past.StoppedAt };

    /// <summary>Identifies the moment of a response that needs no state.</summary>
    public static AsOfAnswer AsOf(NodeHistory history, Moment moment) => new(
        moment.Time, moment.Ordering, JournalAnswers.Of(history.Path, history.Horizon),
        moment.Gap is { } gap ? new GapAnswer(gap.From, gap.To, gap.Reason) : null, null);

    public async Task<PortsAnswer> PortsAsync(CancellationToken cancellationToken) =>
        PortAnswers.Ports(_at, await _times.PortsAsync(_at.State, cancellationToken));

    public async Task<IpsAnswer> IpsAsync(CancellationToken cancellationToken) =>
        PortAnswers.Ips(_at, await _times.PortsAsync(_at.State, cancellationToken));

    /// <param name="network">A virtual network; null for the default one.</param>
    /// <exception cref="HistoryException">The node was not in that network.</exception>
    public async Task<MeshAnswer> MeshAsync(string? network, CancellationToken cancellationToken)
    {
        var joined = network is null ? null
            : _at.State.Networks.Values.FirstOrDefault(n => n.Network.Value == network)
                ?? throw new HistoryException(PeerAnswers.NotInNetworkMessage(network, _at.State.Networks.Keys));
        var since = await _times.TunnelsAsync(_at.State, joined?.Network, cancellationToken);
        var members = await PastMembers.ReadAsync(_history.Journal, _at.State.Ordering, cancellationToken);
        return PeerAnswers.Mesh(_at, members?.WithPodCidrs(_at.State) ?? [], since, joined, static _ => null);
    }

    /// <exception cref="HistoryException">The journal has no membership data for that moment.</exception>
    public async Task<MembersAnswer> MembersAsync(CancellationToken cancellationToken)
    {
        var members = await PastMembers.ReadAsync(_history.Journal, _at.State.Ordering, cancellationToken)
            ?? throw new HistoryException($"the journal at {_history.Path} has no cluster membership at #{_at.State.Ordering}: "
                + "this node had not received it yet, or retention has dropped it; fabric events --kind observed shows what is left");
        var asOf = _at.AsOf is { StoppedAt: null } complete ? complete with { StoppedAt = members.StoppedAt } : _at.AsOf;
        return new MembersAnswer(
            _at.At, _at.Node, null, PeerAnswers.Members(members.WithPodCidrs(_at.State), members.State.Singleton?.Node), asOf);
    }

    public async Task<FlowsAnswer> FlowsAsync(CancellationToken cancellationToken)
    {
        ImmutableSortedSet<long> programmed = _at.State.Flows.Programmed;
        var texts = await _history.Journal.ReadTextsAsync(programmed, cancellationToken);
        return await FlowAnswers.FlowsAsync(_at, texts.Values, _history.Journal, cancellationToken);
    }
}

/// <summary>A node's state at a moment: the common input of live and historical responses.</summary>
/// <param name="AsOf">Null for the present.</param>
public sealed record StateAt(DateTimeOffset At, NodeName Node, NodeState State, AsOfAnswer? AsOf = null);
