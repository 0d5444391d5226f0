using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Traffic;

namespace Fabric.Node.Traffic;

public sealed class FlowRecordsAgentFeature : AgentFeature
{
    public override HostFeature NewHostSetup(NodeOptions options) => _ => new TrafficHostSetup(options.FlowRecords is not null);
}
