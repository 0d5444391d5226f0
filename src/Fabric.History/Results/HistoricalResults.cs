using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Builds the responses that the agent's admin API would have given at a past moment.</summary>
public sealed class HistoricalResults
{
    private readonly NodeHistory _history;
    private readonly TimestampedState _snapshot;
    private readonly StreamTimes _times;

    private HistoricalResults(NodeHistory history, TimestampedState at)
    {
        _history = history;
        _snapshot = at;
        _times = new StreamTimes(history.Journal, NodeHistory.Catalog);
    }

    /// <summary>The node's state at the moment.</summary>
    public TimestampedState Snapshot => _snapshot;

    public NodeHistory History => _history;

    /// <param name="at">The journal's newest moment if null.</param>
    /// <exception cref="HistoryException">The moment is outside the journal's range.</exception>
    public static async Task<HistoricalResults> CreateAsync(NodeHistory history, EventBound? at, CancellationToken cancellationToken)
    {
        var past = await history.StateAtAsync(at, cancellationToken);
        return past.State.Agent is { } agent
            ? new HistoricalResults(history, new TimestampedState(past.Moment.Time, agent.Node, past.State, AsOf(history, past)))
            : throw new HistoryException($"no agent had started yet at #{past.Moment.Ordering}");
    }

    /// <summary>Builds the part of a response that identifies the moment it describes.</summary>
    public static AsOfInfo AsOf(NodeHistory history, PastState past) => AsOf(history, past.Moment) with { StoppedAt = past.StopReason };

    /// <summary>Identifies the moment of a response that needs no state.</summary>
    public static AsOfInfo AsOf(NodeHistory history, Moment moment) => new(
        moment.Time, moment.Ordering, JournalResults.Of(history.Path, history.Extent),
        moment.Gap is { } gap ? new GapInfo(gap.From, gap.To, gap.Reason) : null, null);

    public async Task<PortsResult> GetPortsAsync(CancellationToken cancellationToken) =>
        PortResults.Ports(_snapshot, await _times.ReadPortTimesAsync(_snapshot.State, cancellationToken));

    public async Task<IpsResult> GetIpsAsync(CancellationToken cancellationToken) =>
        PortResults.Ips(_snapshot, await _times.ReadPortTimesAsync(_snapshot.State, cancellationToken));

    /// <param name="network">A virtual network; null for the default one.</param>
    /// <exception cref="HistoryException">The node was not in that network.</exception>
    public async Task<MeshResult> GetMeshAsync(string? network, CancellationToken cancellationToken)
    {
        var joined = network is null ? null
            : _snapshot.State.Networks.Values.FirstOrDefault(n => n.Network.Value == network)
                ?? throw new HistoryException(PeerResults.NotInNetworkMessage(network, _snapshot.State.Networks.Keys));
        var since = await _times.ReadTunnelTimesAsync(_snapshot.State, joined?.Network, cancellationToken);
        var members = await PastMembers.ReadAsync(_history.Journal, _snapshot.State.Ordering, cancellationToken);
        return PeerResults.Mesh(_snapshot, members?.WithPodCidrs(_snapshot.State) ?? [], since, joined, static _ => null);
    }

    /// <exception cref="HistoryException">The journal has no membership data for that moment.</exception>
    public async Task<MembersResult> GetMembersAsync(CancellationToken cancellationToken)
    {
        var members = await PastMembers.ReadAsync(_history.Journal, _snapshot.State.Ordering, cancellationToken)
            ?? throw new HistoryException($"the journal at {_history.Path} has no cluster membership at #{_snapshot.State.Ordering}: "
                + "this node had not received it yet, or retention has dropped it; fabric events --kind observed shows what is left");
        var asOf = _snapshot.AsOf is { StoppedAt: null } complete ? complete with { StoppedAt = members.StopReason } : _snapshot.AsOf;
        return new MembersResult(
            _snapshot.At, _snapshot.Node, null, PeerResults.Members(members.WithPodCidrs(_snapshot.State), members.State.Singleton?.Node), asOf);
    }

    public async Task<FlowsResult> GetFlowsAsync(CancellationToken cancellationToken)
    {
        ImmutableSortedSet<long> programmed = _snapshot.State.Flows.Programmed;
        var texts = await _history.Journal.ReadTextsAsync(programmed, cancellationToken);
        return await FlowResults.BuildAsync(_snapshot, texts.Values, _history.Journal, cancellationToken);
    }
}

/// <summary>A node's state at a moment: the common input of live and historical responses.</summary>
/// <param name="AsOf">Null for the present.</param>
public sealed record TimestampedState(DateTimeOffset At, NodeName Node, NodeState State, AsOfInfo? AsOf = null);
