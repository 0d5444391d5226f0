using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy.Agent;

namespace Fabric.FlowRecords.Agent;

/// <summary>Copies ICMP "destination unreachable" to the agent, because conntrack does not record it. Without meters there are no copies.</summary>
internal sealed class IcmpErrorFlows : IFlowSource
{
    private const byte Unreachable = 3, UnreachableV6 = 1;

    /// <summary>The flows' owner. It sorts after the other owners, so that the description of a flow change names one of those.</summary>
    private static readonly PersistenceId s_owner = new("unreachable", "bridge");

    private ImmutableArray<PlannedFlow> _flows = [];

    public void Start(NodeState state, NetworkParameters network, bool hasMeters) => _flows = hasMeters ? [.. BuildFlows(network).Select(PlannedFlow.Of)] : [];

    public Plan Update(Plan plan, NodeState state) => _flows.IsEmpty ? plan.Remove(s_owner) : plan.SetItem(s_owner, _flows);

    public IEnumerable<Meter> MetersOf(NodeState state) => [DroppedPacket.CopyMeter];

    private static IEnumerable<Flow> BuildFlows(NetworkParameters network) =>
        from error in new[] { Match.Any.Icmp().IcmpType(Unreachable), Match.Any.Icmp6().IcmpV6Type(UnreachableV6) }
        select PipelineSteps.Flow(new Cookie(FlowKind.Bridge, network.OwnerId), PipelineTable.Commit, FlowRecordPriority.Commit.IcmpError,
            error.CtState(CtStates.Rel | CtStates.Rpl | CtStates.Trk), new OutputAction(Ovs.OpenFlow.OfPort.Controller, 0),
            PipelineSteps.Goto(PipelineTable.Output));
}
