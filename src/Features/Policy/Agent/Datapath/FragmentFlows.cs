using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Policy.Agent;

/// <summary>The flows by which a fragment leaves the userspace datapath only if the policies have let all fragments of its datagram pass.</summary>
/// <remarks>
/// Later fragments have no port there, so they may pass although the first is dropped. Conntrack releases fragments only once their datagram is complete.
/// A new connection's commit does that already, and has no recirculation to spare on the way to a Service. The others pass conntrack again.
/// </remarks>
internal static class FragmentFlows
{
    internal static IEnumerable<PolicyFlowPart> ForNode()
    {
        foreach (var v6 in (bool[])[false, true])
        {
            var fragment = Family(v6).IpFrag(IpFragment.Yes);
            yield return Part(PipelineTable.Commit, PolicyPriority.Commit.Fragment, fragment,
                [FlowAction.Ct(zoneField: RegisterLayout.Zone, table: (byte)PipelineTable.Output)]);
            // Conntrack gives up on a fragment if its queue is full, or if the others never come.
            yield return Part(PipelineTable.Output, PolicyPriority.Output.InvalidFragment, fragment.CtState(CtStates.Inv), ActionList.Drop);
        }
    }

    private static PolicyFlowPart Part(PipelineTable table, ushort priority, Match match, ActionList actions) =>
        new(PolicyOwner.Node, new FlowKey((byte)table, priority, match), 0, actions);
}
