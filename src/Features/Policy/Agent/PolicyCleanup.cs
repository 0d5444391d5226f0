using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;

namespace Fabric.Policy.Agent;

/// <summary>Removes all pods' policies, for an agent with policies turned off that replaces one that enforced them.</summary>
internal sealed class PolicyCleanup(NodeOptions options, NodeProjection projection, IEntityHost host, WorkQueues queues) : IAgentPart
{
    public Task RunAsync(CancellationToken cancellationToken)
    {
        var policies = PolicyFollower.CreateSlice(host, projection, options.NodeName, null);
        return queues.Create(new("policies")).RunAsync(async _ =>
        {
            await policies.WriteAsync(state => PolicyChangeSplitter.Split(RemoveEverything(state)));
            return WorkResult.RequeueAfter(policies.RetryDelay);
        }, cancellationToken);
    }

    private static PoliciesChanged RemoveEverything(PolicyState state) =>
        state.ChangeTo(PolicyState.Empty with { ClusterHasPolicies = state.ClusterHasPolicies }, "--network-policy is off");
}
