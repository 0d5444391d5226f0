using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;

namespace Fabric.Agent.CniServer;

/// <summary>A feature's hooks into every CNI ADD. Steps run in the order of their registration, on the event loop.</summary>
public interface IAddStep
{
    /// <summary>Adds the feature's data about the pod to the runtime's request. Runs first, once for each call.</summary>
    ValueTask<CniRequest> EnrichAsync(CniRequest request, CancellationToken cancellationToken) => new(request);

    /// <summary>Runs for each interface on Fabric's bridge, with the annotations applied, before anything is reserved. An error refuses the ADD.</summary>
    ValueTask<CniError?> AdmitAsync(CniRequest request, Sandbox sandbox, CancellationToken cancellationToken) => default;

    /// <summary>Runs for each interface, before its IPAM plugin runs and before its attachment is journalled. An error refuses the ADD.</summary>
    ValueTask<CniError?> PrepareAsync(CniRequest request, CancellationToken cancellationToken) => default;

    /// <summary>Called for each pod interface on Fabric's bridge, once its port forwards traffic.</summary>
    void OnAttached(CniRequest request)
    {
    }
}

public static class AddSteps
{
    /// <returns>The first step's refusal, or null.</returns>
    public static async ValueTask<CniError?> PrepareAsync(this IEnumerable<IAddStep> steps, CniRequest request, CancellationToken cancellationToken)
    {
        foreach (var step in steps)
        {
            if (await step.PrepareAsync(request, cancellationToken) is { } refusal)
                return refusal;
        }
        return null;
    }
}
