using Fabric.Agent.Features;
using Fabric.Agent.Options;

namespace Fabric.Node.Bgp;

public sealed class BgpAgentFeature : AgentFeature
{
    public override HostCleanup CleanupOf(RawOptions options) => BgpFeature.Cleanup(options);
}
