using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Diagnosis.Agent;

/// <summary>Copies a few of the packets that the bridge drops without a policy to the agent: multicast, broadcast, and foreign sources.</summary>
/// <remarks>They lie just above their tables' default drops, which take over if the meter is deleted. Without meters there are no copies.</remarks>
internal sealed class BridgeDropFlows : IFlowSource
{
    private const ushort CopyPriority = 1, NoisePriority = 2;

    /// <summary>About 20 small packets a second.</summary>
    private static readonly Meter s_meter = new(0x30000, RateKilobits: 16, BurstKilobits: 32);

    /// <summary>The flows' owner. It sorts after the other owners, so that the description of a flow change names one of those.</summary>
    private static readonly PersistenceId s_owner = new("unreachable", "drops");

    private ImmutableArray<PlannedFlow> _flows = [];

    public static Reservations Reserve(Reservations reservations) => reservations.Priorities(PipelineTable.SpoofGuard, CopyPriority, NoisePriority)
        .Priorities(PipelineTable.ArpNdResponder, CopyPriority).Numbers(NumberKind.Meter, s_meter.Id);

    public void Start(NodeState state, NetworkParameters network, bool hasMeters) => _flows = hasMeters ? [.. BuildFlows(network).Select(PlannedFlow.Of)] : [];

    public Plan Update(Plan plan, NodeState state) => _flows.IsEmpty ? plan.Remove(s_owner) : plan.SetItem(s_owner, _flows);

    public IEnumerable<Meter> MetersOf(NodeState state) => [s_meter];

    private static IEnumerable<Flow> BuildFlows(NetworkParameters network)
    {
        var (cookie, group) = (new Cookie(FlowKind.Bridge, network.OwnerId), new EthAddr(0x0100_0000_0000));
        FlowAction[] copy = [FlowAction.Meter(s_meter.Id), new OutputAction(Ovs.OpenFlow.OfPort.Controller, 0)];
        // Every pod sends multicast listener reports and router solicitations.
        yield return PipelineSteps.Flow(cookie, PipelineTable.SpoofGuard, NoisePriority, Match.Any.Icmp6());
        foreach (var ip in new[] { Match.Any.Ip(), Match.Any.Ipv6() })
        {
            yield return PipelineSteps.Flow(cookie, PipelineTable.SpoofGuard, CopyPriority, ip, copy);
            yield return PipelineSteps.Flow(cookie, PipelineTable.ArpNdResponder, CopyPriority, ip.EthDst(group, group), copy);
        }
    }
}
