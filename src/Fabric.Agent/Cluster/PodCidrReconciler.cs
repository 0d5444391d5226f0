using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Manages this node's pod CIDRs: adopts them, withdraws them when the cluster reclaims them, and releases them when the node leaves.</summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class PodCidrReconciler(
    NodeParameters node, NodeProjection projection, IEntityHost host, MembershipStatus membership, NetworkReconciler networks, ILogger<PodCidrReconciler> log)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(2);

    private (ImmutableArray<Cidr> Cidrs, CorrelationId Correlation, Causation? Cause)? _adopting;
    private ImmutableArray<Cidr>? _clusterCidrs;

    /// <summary>The CIDRs of all pods. They come from the cluster; until it has answered, from the journal; and at the first start, from the options.</summary>
    public ImmutableArray<Cidr> ClusterCidrs
    {
        get => _clusterCidrs ?? projection.State.Bridge.Configured?.PodCidrRanges ?? node.Options.ClusterCidrs;
        set => _clusterCidrs = value;
    }

    /// <summary>The Service CIDRs with which the bridge is configured.</summary>
    public ImmutableArray<Cidr> ServiceCidrs { get; set; } = node.Options.ServiceCidrs;

    /// <summary>
    /// Opens an address pool for each pod CIDR, and configures the bridge with the CIDRs. Idempotent. Steps that the journal refuses are retried once
    /// it is writable.
    /// </summary>
    public async Task AdoptAsync(ImmutableArray<Cidr> cidrs, CorrelationId correlation, Causation? cause)
    {
        _adopting = (cidrs, correlation, cause);
        membership.AssignedCidrs = cidrs;
        if (!projection.State.PodCidrs.SequenceEqual(cidrs))
        {
            log.LogInformation("this node has the pod CIDR {Cidrs}", string.Join(", ", cidrs));
            host.Tell(AgentLifecycle.Id(node.Options.NodeName), new AgentLifecycle.Record(new NodeEvent.PodCidrsAdopted(cidrs)), correlation, cause);
            ReportStrandedAttachments(cidrs, correlation, cause);
        }
        var context = new AskContext(correlation, AskTimeout, cause);
        foreach (var cidr in cidrs)
            Report(await host.AskAsync(AddressPool.Id(node.Network, cidr.IsV6), new AddressPool.Command.Open(cidr), context));
        var bridge = node.BridgeFor(cidrs, ClusterCidrs) with { ServiceCidrs = ServiceCidrs.IsEmpty ? null : ServiceCidrs };
        Report(await host.AskAsync(Bridge.Id(bridge.Bridge), new Bridge.Command.Configure(bridge), context));

        void Report(AskResult result)
        {
            if (StoreRequest.FailureOf(result) is { } failure)
                log.LogWarning("the assigned pod CIDR {Cidrs} could not be applied on this node: {Reason}", string.Join(", ", cidrs), failure);
        }
    }

    /// <summary>Called when the cluster has reclaimed the CIDRs. New pods get no addresses from them; existing pods keep theirs.</summary>
    public Task WithdrawAsync(string reason, Causation? cause)
    {
        var cidrs = projection.State.PodCidrs;
        _adopting = null;
        membership.AssignedCidrs = [];
        if (cidrs.IsEmpty)
            return Task.CompletedTask;
        log.LogWarning("pod CIDR {Cidrs} is no longer assigned to this node: {Reason}", string.Join(", ", cidrs), reason);
        host.Tell(AgentLifecycle.Id(node.Options.NodeName), new AgentLifecycle.Record(new NodeEvent.PodCidrsWithdrawn(cidrs, reason)),
            CorrelationId.None, cause);
        return Task.CompletedTask;
    }

    /// <summary>Whether the agent is only restarting itself. A drained node then stays in the cluster, because no stop was requested.</summary>
    public bool IsRestarting { get; set; }

    /// <summary>
    /// Releases the CIDRs of a drained node without attachments. The release is on disk before this returns: the cluster then frees the CIDRs, and this node
    /// must not use them after a restart.
    /// </summary>
    /// <returns>Whether the node no longer uses the CIDRs.</returns>
    public async Task<bool> TryLeaveAsync()
    {
        if (IsRestarting || !membership.IsDrained || !projection.State.Ports.IsEmpty)
            return false;
        _adopting = null;
        foreach (var network in projection.State.Networks.Keys.ToList())
        {
            if (!await networks.LeaveAsync(network, "the node is drained and its agent is stopping"))
                return false;
        }
        foreach (var pool in node.PoolsFor(projection.State.PodCidrs))
        {
            // The pool's actor resolves the race: an ADD in progress either holds an address or finds the pool closed.
            if (await host.AskAsync(pool, new AddressPool.Command.Close("the node is drained and its agent is stopping"),
                    new AskContext(CorrelationId.None, LeaveTimeout)) is not AskResult.Replied and var result)
            {
                log.LogWarning("this node's pod CIDR can't be released: {Reason}", StoreRequest.FailureOf(result));
                return false;
            }
        }
        return true;
    }

    /// <summary>Retries the steps of the last AdoptAsync that could not be journalled.</summary>
    /// <remarks>
    /// Compare with the node's state to find what is missing. The entity that records the adoption replies even if its write failed.
    /// </remarks>
    public async Task FinishAdoptionAsync()
    {
        if (_adopting is not { } adopting)
            return;
        var state = projection.State;
        if (state.PodCidrs.SequenceEqual(adopting.Cidrs)
            && state.Bridge.Configured is { } bridge && bridge.PodCidrs.SequenceEqual(adopting.Cidrs)
            && bridge.PodCidrRanges.SequenceEqual(ClusterCidrs)
            && adopting.Cidrs.All(c => state.Pools.GetValueOrDefault(AddressPool.Id(node.Network, c.IsV6))?.Cidr == c))
            _adopting = null;
        else
            await AdoptAsync(adopting.Cidrs, adopting.Correlation, adopting.Cause);
    }

    private void ReportStrandedAttachments(ImmutableArray<Cidr> cidrs, CorrelationId correlation, Causation? cause)
    {
        if (projection.State.FindStranded(cidrs) is not { IsEmpty: false } stranded)
            return;
        var e = new NodeEvent.AttachmentsStranded([.. stranded.Select(s => s.Attachment)], cidrs,
            stranded.All(s => s.Pod is not null) ? [.. stranded.Select(s => s.Pod!)] : null);
        log.LogWarning("attachments have addresses outside of {Cidrs}, and other nodes can't reach them until their pods are recreated: {Pods}",
            string.Join(", ", cidrs), e.Pods is { } pods ? string.Join(", ", pods) : string.Join(", ", e.Attachments));
        host.Tell(AgentLifecycle.Id(node.Options.NodeName), new AgentLifecycle.Record(e), correlation, cause);
    }
}
