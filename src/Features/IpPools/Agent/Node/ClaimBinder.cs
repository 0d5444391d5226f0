using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.Kubernetes;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Binds PodIPClaims (persistent pod IPs) to this node's pods, and unbinds them when the pods are gone. Lives on the event loop.</summary>
internal sealed class ClaimBinder(LocalPools local, LocalBlocks blocks, AllocationFollower cluster, KnownPods pods, OwnNode node, TimeProvider time)
{
    /// <summary>How long an ADD waits for the previous pod's node to unbind the claim. The kubelet would try again only after ten seconds or more.</summary>
    private static readonly TimeSpan s_handoverTimeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<AttachmentId, (string Claim, PodRef Pod)> _pendingAdds = [];

    public bool IsOutOfService => node.Current?.HasTaint(NodeObject.OutOfServiceTaint) == true;

    /// <param name="mayReserve">Whether a missing claim is created.</param>
    public async Task<(AddressGrant? Grant, AskResult? Failure)> GrantAsync(
        ClaimRequest request, bool mayReserve, PortEvent.AttachmentRequested attach, CancellationToken cancellationToken)
    {
        var (key, pod) = (request.Claim, attach.Pod!);
        if (IsOutOfService)
            return (null, new AskResult.Unavailable($"this node has the taint {NodeObject.OutOfServiceTaint}: remove it"));
        _pendingAdds[attach.Attachment] = (key, pod);
        await cluster.Changed.UntilAsync(() => !IsBoundToOther(key, pod), s_handoverTimeout, time, cancellationToken);
        var failure = await local.RunExclusiveAsync(key, async token =>
        {
            var previous = Find(key) is { } claim ? PortsOf(claim).Where(port => port.IsOrphaned) : [];
            if (await local.DetachAsync(previous.Concat(local.PreviousSandboxPorts(attach)), "a new sandbox needs its addresses") is { } detachFailure)
                return detachFailure;
            return await BindAsync(new IpAllocator.Command.Bind(request, cluster.Self, pod, mayReserve), token);
        }, cancellationToken);
        if (failure is AskResult.Rejected { Reason.Code: RejectionCode.AddressesStillInUse } && Find(key)?.Binding is { } other)
            failure = new AskResult.Unavailable(DescribeWait(key, other));
        if (failure is not null || Find(key) is not { Addresses: var addresses })
            return (null, failure ?? new AskResult.Unavailable($"PodIPClaim {key} was deleted"));
        return (new AddressGrant([.. addresses.Select(address => LocalPools.IdOf(request.Pool, address.IsV6))], addresses, IpClaim.MacOf(key)), null);
    }

    public void OnAddCompleted(AttachmentId attachment) => _pendingAdds.Remove(attachment);

    /// <summary>Unbinds a claim of this node whose pod is gone, or corrects the pod after a rebuild of the store.</summary>
    public async Task<AskResult?> ReconcileAsync(string key, CancellationToken cancellationToken) => NextCommand(key) is null ? null
        : await local.RunExclusiveAsync(key, async token =>
        {
            if (NextCommand(key) is not { } command)
                return null;
            var claim = Find(key)!;
            foreach (var block in command is IpAllocator.Command.Unbind ? ClaimRules.BlocksOf(cluster.State!, key) : [])
            {
                if (await blocks.RemoveAsync(LocalPools.IdOf(claim.Pool, block.Cidr.IsV6), block.Cidr, $"pod {claim.Binding!.Pod} is gone") is { } failure)
                    return failure;
            }
            return await local.AskAsync(claim.Pool, command, claim.Binding!.Pod, token);
        }, cancellationToken);

    private IpAllocator.Command? NextCommand(string key)
    {
        if (Find(key) is not { Binding: { } binding } claim || binding.Node != cluster.Self)
            return null;
        if (PortsOf(claim).FirstOrDefault() is { Stage: PortStage.Ready, Request.Pod: { } attached } && attached != binding.Pod)
            return new IpAllocator.Command.Bind(new ClaimRequest(key, claim.Pool, claim.Addresses), cluster.Self, attached, MayReserve: false);
        return IsInUse(key, claim) ? null : new IpAllocator.Command.Unbind(key, cluster.Self, claim.Generation);
    }

    private async Task<AskResult?> BindAsync(IpAllocator.Command.Bind bind, CancellationToken cancellationToken)
    {
        var (key, pool) = (bind.Request.Claim, bind.Request.Pool);
        if (Find(key) is { Binding: { } binding } claim && binding.Node == cluster.Self)
        {
            if (IsBoundToOther(key, bind.Pod) && IsInUse(key, claim))
                return new AskResult.Unavailable(DescribeWait(key, binding));
            // A new sandbox of the same pod does not need the cluster store.
            if (binding.Pod == bind.Pod && ClaimRules.Satisfies(claim, bind.Request)
                && ClaimRules.BlocksOf(cluster.State!, key).All(block => local.BlocksOf(pool, block.Cidr.IsV6).Contains(block)))
                return null;
        }
        return await local.AskAsync(pool, bind, bind.Pod, cancellationToken);
    }

    private IpClaim? Find(string key) => cluster.State?.Claims.GetValueOrDefault(key);

    /// <summary>Whether the claim is bound to another pod or node.</summary>
    /// <remarks>A binding that was rebuilt after data loss in the cluster store has no pod uid, and is compared by name.</remarks>
    private bool IsBoundToOther(string key, PodRef pod) =>
        Find(key)?.Binding is { } binding && (binding.Node != cluster.Self || binding.Pod != pod && binding.Pod != pod with { Uid = "" });

    private IEnumerable<PortState> PortsOf(IpClaim claim) =>
        claim.Addresses.SelectMany(address => local.PortsInBlock(claim.Pool, new Cidr(address, address.Width)));

    /// <summary>Whether the bound pod may still need the claim.</summary>
    /// <remarks>A pod keeps its claim between two sandboxes, so that it can restart while the cluster store is down.</remarks>
    private bool IsInUse(string key, IpClaim claim)
    {
        var pod = claim.Binding!.Pod;
        return pods.All is null || pods.Find(pod.Namespace, pod.Name) is { IsTerminating: false, HasEnded: false } summary && summary.IsFor(pod)
            || PortsOf(claim).Any() || _pendingAdds.ContainsValue((key, pod));
    }

    private string DescribeWait(string key, ClaimBinding binding)
    {
        var (other, pod) = (binding.Node.Node, binding.Pod);
        var remedy = binding.Node == cluster.Self ? ""
            : other == cluster.Self.Node ? $". That node was reinstalled: run fabric node remove {other} --uid {binding.Node.Uid}"
            : $". Only if {other} is shut down, confirm that with: kubectl taint node {other} {NodeObject.OutOfServiceTaint}=nodeshutdown:NoExecute";
        return $"PodIPClaim {key} is still bound to pod {pod} (uid {pod.Uid}) on node {other}: delete that pod, and wait until its sandbox is gone{remedy}";
    }
}
