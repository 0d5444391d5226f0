using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Policies;
using Fabric.Datapath.Reconcile;

namespace Fabric.Node.Policies;

public sealed class PolicyAgentFeature : AgentFeature
{
    public override CauseRule Causes => PolicyFlowSource.Causes;

    public override IFlowSource NewFlowSource(NodeOptions options) =>
        new PolicyFlowSource(options.FlowRecords is not null ? DropCopies.All : options.LoggedDrops != LoggedDrops.Off ? DropCopies.Logged : DropCopies.None);
}
