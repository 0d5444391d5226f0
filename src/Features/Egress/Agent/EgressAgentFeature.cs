using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Egress;
using Fabric.Datapath.Reconcile;

namespace Fabric.Node.Egress;

public sealed class EgressAgentFeature : AgentFeature
{
    public override CauseRule Causes => EgressPlan.Causes;

    public override IFlowSource NewFlowSource(NodeOptions options) => new EgressPlan(options.NoMasqueradeCidrs);

    public override HostFeature NewHostSetup(NodeOptions options) => EgressHostSetup.Of;

    public override HostCleanup CleanupOf(RawOptions options) => new() { RemoveRoutes = host => EgressRoutes.Reconcile(host, []) };
}
