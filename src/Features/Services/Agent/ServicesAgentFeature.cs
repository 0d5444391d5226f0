using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Datapath.Services;

namespace Fabric.Node.Services;

public sealed class ServicesAgentFeature : AgentFeature
{
    public override CauseRule Causes => ServiceFlowSource.Causes;

    public override IFlowSource NewFlowSource(NodeOptions options) => new ServiceFlowSource(options.NodePortCidrs);

    public override HostFeature NewHostSetup(NodeOptions options) =>
        ServiceHostSetup.Feature(options.ServiceCidrs, options.NodePortCidrs, options.HasLocalhostNodePorts, options.MinConntrackEntries);
}
