using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>A CNI plugin that creates a pod's interface. Each call concerns one attachment; a null error means success. Used on the event loop.</summary>
public interface IInterfacePlugin
{
    /// <summary>Exactly one registered plugin serves each configuration that no <see cref="IChainedPlugin"/> serves.</summary>
    bool Serves(CniConfiguration configuration);

    Task<(CniResult? Result, CniError? Error)> AddAsync(CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken);

    Task<CniError?> CheckAsync(CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken);

    /// <summary>Runs the plugin's own steps around <see cref="Detacher.DelAsync"/>.</summary>
    Task<CniError?> DelAsync(CniRequest request, Sandbox? sandbox, IpamInvoker? ipam, CancellationToken cancellationToken);

    Task<CniError?> StatusAsync(CniRequest request, IpamInvoker? ipam, CancellationToken cancellationToken);

    /// <summary>Called after GC has detached these attachments, whichever plugin created them.</summary>
    Task OnGarbageCollectedAsync(IEnumerable<AttachmentId> attachments) => Task.CompletedTask;
}
