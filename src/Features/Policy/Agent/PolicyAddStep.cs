using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;

namespace Fabric.Policy.Agent;

/// <summary>Delays a CNI ADD until the pod's network policies are in the node's journal.</summary>
internal sealed class PolicyAddStep(PolicyFollower policies) : IAddStep
{
    public async ValueTask<CniError?> PrepareAsync(CniRequest request, CancellationToken cancellationToken) =>
        request.Args.Pod is { } pod && await policies.PrepareAsync(pod, request.Configuration.VirtualNetwork, cancellationToken) is { } reason
            ? CniErrors.TryAgainLater(reason, request.Correlation)
            : null;
}
