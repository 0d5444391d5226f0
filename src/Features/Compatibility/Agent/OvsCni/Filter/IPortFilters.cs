using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Enforces policies on the filter bridges that <see cref="IUserBridges.EnsurePortsAsync"/> creates. Those drop everything until then.</summary>
/// <remarks>Used from the event loop; calls complete on it.</remarks>
public interface IPortFilters
{
    /// <summary>Called on the loop when a filter bridge may have lost its flows.</summary>
    Action? Changed { get; set; }

    /// <summary>Makes the port's filter bridge enforce the current policies of its attachment, if it has any. Cheap if nothing has changed.</summary>
    /// <exception cref="SwitchException">The flows can't be installed.</exception>
    /// <exception cref="KernelException">The rules of an earlier release can't be removed from the pod.</exception>
    Task ApplyAsync(PortEvent.AttachmentRequested request, CancellationToken cancellationToken);
}
