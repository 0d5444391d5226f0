using Fabric.Messages;

namespace Fabric.Cilium;

/// <summary>Converts Cilium's configuration and objects (docs/reference/cilium.md). Nothing of it runs in the agent.</summary>
public static class CiliumFeature
{
    public static IContribution[] ForCommandLine() => [new CiliumCommands()];
}
