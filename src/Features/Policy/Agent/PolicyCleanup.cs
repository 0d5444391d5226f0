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
        var journal = PolicyFollower.CreateWriter(host, projection, options.NodeName);
        return queues.Create(new("policies") { MaxBackoff = TimeSpan.FromSeconds(2) }).RunAsync(
            async _ => WorkResult.FailedIf(await journal.WriteAsync(state => PolicyChangeSplitter.Split(RemoveEverything(state)))), cancellationToken);
    }

    private static PoliciesChanged RemoveEverything(PolicyState state) =>
        new("--network-policy is off", [], [.. state.Rules.Keys], [], [.. state.Sets.Keys], [], [.. state.Pods.Keys])
            { HasSynced = state.HasSynced ? false : null };
}
