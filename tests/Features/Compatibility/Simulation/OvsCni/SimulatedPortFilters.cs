using Fabric.Compatibility.Agent;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>The simulated user-managed bridges carry no packets, so they have no flows.</summary>
internal sealed class SimulatedPortFilters : IPortFilters
{
    public Action? Changed { get; set; }

    public Task ApplyAsync(PortEvent.AttachmentRequested request, CancellationToken cancellationToken) => Task.CompletedTask;
}
