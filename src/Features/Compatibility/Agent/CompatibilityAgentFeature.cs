using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Node.Compatibility.OvsCni;

namespace Fabric.Node.Compatibility;

public sealed class CompatibilityAgentFeature : AgentFeature
{
    public override HostCleanup CleanupOf(RawOptions options) => OvsCniFeature.Cleanup(options);
}
