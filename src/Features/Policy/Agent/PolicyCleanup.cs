using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;

namespace Fabric.Policy.Agent;

/// <summary>Replaces <see cref="PolicyFollower"/> when policies are off, and lifts the isolation that a previous agent applied to pods.</summary>
internal sealed class PolicyCleanup(NodeOptions options, NodeProjection projection, IEntityHost host, TimeProvider time) : IAgentPart
{
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await PolicyFollower.RemoveAllAsync(options.NodeName, projection, host, time, cancellationToken);
        await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
    }
}
