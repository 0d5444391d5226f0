using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Remoting;

namespace Fabric.Agent.Remoting;

/// <summary>Records in the node's journal when other agents become unreachable, become reachable again, join or leave.</summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class ObservationRecorder(AgentRemoting remoting, ChangeSignal changes, string cluster, IEntityHost host, NodeProjection projection)
    : IAgentPart
{
    private readonly PersistenceId _stream = AgentEvent.Stream(cluster);
    private ImmutableArray<AgentObservation> _previousMembers;
    private long _lastSequenceNr;

    public Task RunAsync(CancellationToken cancellationToken) => changes.SubscribeAsync(() => RecordChanges(remoting.Read()), cancellationToken);

    /// <summary>Records changes only. It ignores the members found on joining, and the time in which this agent is not a member.</summary>
    private void RecordChanges(RemotingStatus status)
    {
        // The signal is also raised for many other changes, such as each node that joins.
        if (!status.IsUp || status.Members.IsEmpty || status.Members == _previousMembers)
            return;
        var before = _previousMembers.IsDefault ? status.Members : _previousMembers;
        _previousMembers = status.Members;
        foreach (var current in status.Members)
        {
            var previous = before.FirstOrDefault(m => m.Node == current.Node);
            if (previous is null)
                Record(number => new AgentEvent.AgentJoined(_stream, number, new NodeName(current.Node)));
            else if (previous.IsReachable && !current.IsReachable)
                Record(number => new AgentEvent.AgentUnreachable(_stream, number, new NodeName(current.Node), current.UnreachableFrom));
            else if (!previous.IsReachable && current.IsReachable)
                Record(number => new AgentEvent.AgentReachable(_stream, number, new NodeName(current.Node)));
        }
        foreach (var previous in before.Where(m => status.Members.All(n => n.Node != m.Node)))
            Record(number => new AgentEvent.AgentGone(_stream, number, new NodeName(previous.Node), previous.UnreachableFrom));
    }

    private void Record(Func<long, AgentEvent> createEvent)
    {
        _lastSequenceNr = Math.Max(_lastSequenceNr, projection.State.Observed.GetValueOrDefault(_stream)) + 1;
        host.Tell(ClusterObserver.Id(_stream), new ClusterObserver.Observe(createEvent(_lastSequenceNr)), CorrelationId.None);
    }
}
