using Fabric.Agent.CniSpec;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniServer;

/// <summary>A CNI plugin that follows another in a list and creates no interface. It answers all commands itself. Used on the event loop.</summary>
public interface IChainedPlugin
{
    /// <summary>Whether this plugin handles all calls with this configuration.</summary>
    bool Serves(CniConfiguration configuration);

    Task<CniResultFrame> HandleAsync(CniRequest request, CancellationToken cancellationToken);
}
