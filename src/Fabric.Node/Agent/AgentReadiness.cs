using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages.Cni;

namespace Fabric.Node.Agent;

/// <summary>Computes the result of CNI STATUS and of the readiness probe: ready whenever ADD can be served.</summary>
/// <remarks>Readiness does not depend on the cluster store or on other nodes: a node that has a pod CIDR attaches pods without them.</remarks>
public sealed class AgentReadiness(
    NodeProjection projection, Reconciler reconciler, GatewayReconciler gateway, MembershipStatus membership, StoreConnectivity store, JournalHealth journal,
    NodeParameters node, RouteConflictGate routes, OwnNode? nodeObject = null)
{
    /// <summary>Whether recovery has finished.</summary>
    public bool HasRecovered { get; set; }

    /// <summary>
    /// Whether the cluster store must still confirm this node's pod CIDRs before the first ADD. True at the first start after a boot, because a
    /// power failure may have lost the journal's newest events.
    /// </summary>
    public bool NeedsCidrConfirmation { get; set; }

    /// <summary>Whether the bridge is left as it is, because the journal was lost and the cluster has not been read again yet.</summary>
    public bool AwaitsRebuild { get; set; }

    public Readiness Check()
    {
        var state = projection.State;
        if (NodeFault() is { } fault)
            return fault;
        // An unwritable journal may cause the faults below, so report it first, unless the bridge is out of sync for running pods.
        if (JournalFault() is { } unwritable && (reconciler.IsInSync || state.Ports.IsEmpty))
            return unwritable;
        if (state.Bridge.Configured is null || state.PodCidrs.IsEmpty || membership.AssignedCidrs is { IsEmpty: true })
        {
            return NotAvailable($"this node has no pod CIDR yet{PodCidrHint()}");
        }
        if (NeedsCidrConfirmation)
        {
            return NotAvailable(
                $"the cluster store has not confirmed this node's pod CIDR since the boot or a change of cluster: {store.Fault ?? "waiting for its response"}");
        }
        if (membership.PodCidrSource == PodCidr.SourceKubernetes && nodeObject?.CheckPodCidrs(state.PodCidrs) is { } mismatch)
            return NotAvailable($"this node's pod CIDR is not confirmed: {mismatch}");
        if (reconciler.OutageReason is { } reason)
            return state.Ports.IsEmpty ? NotAvailable(reason) : new Readiness((int)CniErrorCode.NotAvailableAndImpaired, reason);
        if (reconciler.Refusals.FirstOrDefault(r => r.Kind == Bridge.Id(state.Bridge.Configured.Bridge).Kind) is { } refusal)
            return NotAvailable(refusal.ToString());
        if (gateway.Fault is { } gatewayFault)
            return NotAvailable($"the gateway device: {gatewayFault}");
        return routes.Check() ?? PoolFault(state) ?? Readiness.Ready;
    }

    /// <inheritdoc cref="BasicReadiness"/>
    public Readiness CheckBasic() => NodeFault() ?? JournalFault() ?? Readiness.Ready;

    /// <summary>Why the node accepts no pods at all, or null.</summary>
    private Readiness? NodeFault()
    {
        if (!HasRecovered)
            return JournalFault() ?? NotAvailable("the agent is starting");
        if (projection.StopReason is { } stopReason)
            return NotAvailable(stopReason);
        if (AwaitsRebuild)
        {
            return NotAvailable("the journal was lost, so the pods keep their flows until the agent has read the Kubernetes API and the cluster store again"
                + (store.Fault is { } storeFault ? $": {storeFault}" : "; fabric status shows what it can't read, for example for lack of a right"));
        }
        if (membership.RemovalReason is { } removal)
            return NotAvailable($"this node was removed from the cluster ({removal}); it joins again once the cluster store answers");
        return membership.IsDrained ? NotAvailable($"this node is drained; fabric node undrain {node.Options.NodeName} lets it accept pods again") : null;
    }

    private Readiness? JournalFault() => journal.Fault is { } fault ? NotAvailable($"the journal can't be written: {fault}") : null;

    private string PodCidrHint()
    {
        if (store.Fault is { } storeFault)
            return $"; the cluster store: {storeFault}";
        if (membership.JoinDelay is { } delay)
            return $": {delay}";
        return node.Options.PodCidrSource == PodCidr.SourceFabric
            ? "; the leader assigns it"
            : $": it comes from spec.podCIDRs of the Node object {node.Options.NodeName}, which kube-controller-manager sets if it runs "
                + "with --allocate-node-cidrs; without such an allocator use --pod-cidr-source fabric";
    }

    private Readiness? PoolFault(NodeState state)
    {
        foreach (var pool in node.PoolsFor(state.PodCidrs))
        {
            if (!state.Pools.TryGetValue(pool, out var poolState) || poolState.Cidr is not { } cidr)
                return NotAvailable($"pool {pool} is not open yet");
            if (membership.AssignedCidrs?.Contains(cidr) is false)
                return NotAvailable($"pool {pool} still has {cidr}, which is no longer this node's");
            // With additional IP pools, a full pod CIDR is not a fault: an unready node would also refuse the pods that use those pools.
            if (state.Bridge.Configured!.RoutedCidrs is null && poolState.CountFree() == 0)
                return NotAvailable($"all addresses of {cidr} are allocated") with { IsPoolExhausted = true };
        }
        return null;
    }

    private static Readiness NotAvailable(string reason) => new((int)CniErrorCode.NotAvailable, reason);
}
