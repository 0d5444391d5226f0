using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages.Cni;

namespace Fabric.Node.Agent;

/// <summary>Decides what STATUS and the readiness probe say: success whenever ADD can be served.</summary>
/// <remarks>The cluster store and the peers do not count: a node that holds a pod CIDR serves without them.</remarks>
public sealed class AgentReadiness(
    NodeFold fold, Reconciler reconciler, GatewayReconciler gateway, MembershipStatus standing, StoreContact store, JournalHealth journal,
    NodeParameters node)
{
    /// <summary>Whether recovery has finished.</summary>
    public bool HasRecovered { get; set; }

    /// <summary>
    /// Whether the cluster store must still confirm this node's blocks before the first ADD. This is so at the first start after a boot, because a
    /// power cut may have taken the journal's newest events.
    /// </summary>
    public bool NeedsConfirmation { get; set; }

    public Readiness Now()
    {
        var state = fold.State;
        if (Fault() is { } fault)
            return fault;
        // What else is missing may be missing because of this. Only pods that suffer are worse.
        if (Unwritable() is { } unwritable && (reconciler.IsInSync || state.Ports.IsEmpty))
            return unwritable;
        if (state.Bridge.Configured is null || state.PodCidrs.IsEmpty || standing.AssignedCidrs is { IsEmpty: true })
        {
            return NotAvailable("this node has no pod CIDR yet"
                + (store.Fault is { } silence ? $"; the cluster store: {silence}" : WhoGivesIt()));
        }
        if (NeedsConfirmation)
        {
            return NotAvailable(
                $"the cluster store has not confirmed this node's pod CIDR since the boot or a change of cluster: {store.Fault ?? "asking"}");
        }
        if (reconciler.Outage is { } reason)
            return state.Ports.IsEmpty ? NotAvailable(reason) : new Readiness((int)CniErrorCode.NotAvailableAndImpaired, reason);
        if (reconciler.Refusals.FirstOrDefault(r => r.Kind == Bridge.Id(state.Bridge.Configured.Bridge).Kind) is { } refusal)
            return NotAvailable(refusal.ToString());
        if (gateway.Fault is { } trouble)
            return NotAvailable($"the gateway device: {trouble}");
        return PoolFault(state) ?? Readiness.Ready;
    }

    /// <inheritdoc cref="BasicReadiness"/>
    public Readiness Basic() => Fault() ?? Unwritable() ?? Readiness.Ready;

    /// <summary>Why the node takes no pods at all, or null.</summary>
    private Readiness? Fault() => !HasRecovered ? Unwritable() ?? NotAvailable("the agent is starting")
        : fold.StopReason is { } stop ? NotAvailable(stop)
        : standing.Removal is { } removal
            ? NotAvailable($"this node was removed from the cluster ({removal}); it joins again once the cluster store answers")
        : standing.IsDrained ? NotAvailable($"this node is drained; fabric node undrain {node.Options.NodeName} ends that")
        : null;

    private Readiness? Unwritable() => journal.Fault is { } fault ? NotAvailable($"the journal can't be written: {fault}") : null;

    private string WhoGivesIt() => node.Options.PodCidrSource == PodCidr.SourceFabric
        ? ", the cluster's singleton assigns it"
        : $": it is that of spec.podCIDRs of the Node object {node.Options.NodeName}, which kube-controller-manager sets if it runs "
            + "with --allocate-node-cidrs; without such an allocator use --pod-cidr-source fabric";

    private Readiness? PoolFault(NodeState state)
    {
        foreach (var pool in node.PoolsFor(state.PodCidrs))
        {
            if (!state.Pools.TryGetValue(pool, out var held) || held.Cidr is not { } cidr)
                return NotAvailable($"pool {pool} is not open yet");
            if (standing.AssignedCidrs?.Contains(cidr) is false)
                return NotAvailable($"pool {pool} still has {cidr}, which is no longer this node's");
            // A node that is not ready would also refuse the pods that get their addresses from other ranges.
            if (state.Bridge.Configured!.RoutedCidrs is null && held.CountFree() == 0)
                return NotAvailable($"all addresses of {cidr} are held") with { IsFull = true };
        }
        return null;
    }

    private static Readiness NotAvailable(string reason) => new((int)CniErrorCode.NotAvailable, reason);
}
