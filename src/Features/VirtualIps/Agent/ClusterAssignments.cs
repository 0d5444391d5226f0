using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>The cluster's virtual IPs and their nodes, as this agent knows them from the store and from other agents.</summary>
public sealed class ClusterAssignments(
    ClusterLink link, StreamFollower<ClusterAddresses.State> addresses, StreamFollower<AddressAssignments.State> assignments, OtherAgents otherAgents)
        : IAddressAssignments
{
    private KnownAssignments? _received;

    public ChangeSignal Changes => link.Changes;

    /// <summary>The owners of the addresses; null until that has been read.</summary>
    public ClusterAddresses.State? Addresses => addresses.State;

    public AddressAssignments.State? State => Latest.State;

    /// <summary>The newest state that this node has received from the store or another agent.</summary>
    /// <remarks>The watch may lag behind the replies to this node's commands, especially after the node was cut off.</remarks>
    public KnownAssignments Latest
    {
        get
        {
            var latest = new KnownAssignments(assignments.State is null ? 0 : assignments.SequenceNr, assignments.State);
            if (link.Entities?.Get(AddressAssignments.Stream) is { } writer && writer.SequenceNr > latest.SequenceNr)
                latest = new KnownAssignments(writer.SequenceNr, writer.State);
            return _received?.SequenceNr > latest.SequenceNr ? _received : latest;
        }
    }

    public bool IsWatchInterrupted => link.IsInterrupted(assignments.Id);

    public bool IsCutOff => otherAgents.IsCutOff();

    public async Task<AddressAssignments.State?> AskAsync(AddressAssignments.Command? command, CancellationToken cancellationToken)
    {
        if (link.Entities?.Get(AddressAssignments.Stream) is not { } entity)
            return null;
        var before = State;
        var result = await (command is null ? entity.RefreshAsync(cancellationToken) : entity.AskAsync(command, cancellationToken));
        if (!ReferenceEquals(before, State))
            Changes.Raise();
        return result is AskResult.Replied ? entity.State : null;
    }

    public async Task<bool> QueryAgentsAsync(ImmutableArray<NodeName> nodes, CancellationToken cancellationToken)
    {
        var sequenceNr = Latest.SequenceNr;
        var responses = await Task.WhenAll(nodes.Select(n => otherAgents.QueryAsync(n, sequenceNr, cancellationToken)));
        if (responses.Where(a => a?.State is not null).MaxBy(a => a!.SequenceNr) is { } newest && newest.SequenceNr > Latest.SequenceNr)
        {
            _received = newest;
            Changes.Raise();
        }
        return responses.Any(a => a is not null);
    }
}

/// <param name="IsCutOff">Whether this agent is cut off from the other agents.</param>
/// <param name="QueryAsync">Asks a node's agent for its state if that is newer than a given event; null if it does not respond.</param>
public sealed record OtherAgents(Func<bool> IsCutOff, Func<NodeName, long, CancellationToken, Task<KnownAssignments?>> QueryAsync);
