using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.Kubernetes;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Binds PodIPClaims (persistent pod IPs) to this node's pods, and unbinds them when the pods are gone. Lives on the event loop.</summary>
internal sealed class ClaimBinder(
    LocalPools local, LocalBlocks blocks, AllocationFollower cluster, ClaimWaitAdvice advice, KnownPods pods, OwnNode node, TimeProvider time)
{
    /// <summary>How long an ADD waits for the previous pod's node to unbind the claim. The kubelet would try again only after ten seconds or more.</summary>
    private static readonly TimeSpan s_handoverTimeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<AttachmentId, (string Claim, PodRef Pod)> _pendingAdds = [];

    /// <summary>Raised when an ADD ends. If it has failed, its claim or its reserved address may be unused now.</summary>
    public event Action? AddCompleted;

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
            failure = new AskResult.Unavailable(advice.Describe(key, other, pod));
        if (failure is not null || Find(key) is not { Addresses: var addresses })
            return (null, failure ?? new AskResult.Unavailable($"PodIPClaim {key} was deleted"));
        return (new AddressGrant([.. addresses.Select(address => LocalPools.IdOf(request.Pool, address.IsV6))], addresses, IpClaim.MacOf(key)), null);
    }

    public void OnAddCompleted(AttachmentId attachment)
    {
        _pendingAdds.Remove(attachment);
        AddCompleted?.Invoke();
    }

    /// <summary>Records the adoptions of this node's pods, and unbinds the claims whose pods are gone, each in one commit.</summary>
    /// <param name="isStopping">Whether the agent is about to stop, perhaps with its node. A pod without a sandbox then keeps no claim.</param>
    public async Task<AskResult?> ReconcileAsync(IReadOnlyCollection<string> keys, bool isStopping, CancellationToken cancellationToken)
    {
        // An adopted pod's claim must not end with that pod, so the owners come first.
        foreach (var batch in keys.Select(FindAdoption).OfType<OwnerChange>().ToList().Chunk(IpAllocator.MaxEventsPerCommit / 2))
        {
            if (await local.AskAsync(new IpAllocator.Command.SetOwners([.. batch]), null, cancellationToken) is { } refusal)
                return refusal;
        }
        var (unused, failure) = (new List<(string Key, IpClaim Claim)>(), (AskResult?)null);
        foreach (var key in keys.Where(key => FindCorrection(key) is not null || FindUnused(key, isStopping) is not null))
        {
            var result = await local.RunExclusiveAsync(key, token => PrepareAsync(key, isStopping, unused, token), cancellationToken);
            failure ??= result;
        }
        // This needs no lock: an ADD that comes first raises the claim's generation.
        foreach (var batch in unused.Chunk(IpAllocator.MaxEventsPerCommit))
        {
            var unbind = new IpAllocator.Command.Unbind(cluster.Self, [.. batch.Select(entry => (entry.Key, entry.Claim.Generation))]);
            var result = await local.AskAsync(unbind, batch is [var only] ? only.Claim.Binding!.Pod : null, cancellationToken);
            failure ??= result;
        }
        return failure;
    }

    /// <summary>Corrects a claim's pod, or removes the addresses of an unused claim from the node's pools and adds it to <paramref name="unused"/>.</summary>
    private async Task<AskResult?> PrepareAsync(string key, bool isStopping, List<(string, IpClaim)> unused, CancellationToken cancellationToken)
    {
        if (FindCorrection(key) is { } bind)
            return await local.AskForBlocksAsync(bind.Request.Pool, bind, bind.Pod, cancellationToken);
        if (FindUnused(key, isStopping) is not { } claim)
            return null;
        foreach (var block in ClaimRules.BlocksOf(cluster.State!, key))
        {
            if (await blocks.RemoveAsync(LocalPools.IdOf(claim.Pool, block.Cidr.IsV6), block.Cidr, $"pod {claim.Binding!.Pod} is gone") is { } failure)
                return failure;
        }
        unused.Add((key, claim));
        return null;
    }

    private IpClaim? FindLocal(string key) => Find(key) is { Binding: { } binding } claim && binding.Node == cluster.Self ? claim : null;

    private IpClaim? FindUnused(string key, bool isStopping) => FindLocal(key) is { } claim && !IsInUse(key, claim, isStopping) ? claim : null;

    /// <summary>After a rebuild of the store, a binding may name another pod than the attached one.</summary>
    private IpAllocator.Command.Bind? FindCorrection(string key) =>
        FindLocal(key) is { } claim && PortsOf(claim).FirstOrDefault() is { Stage: PortStage.Ready, Request.Pod: { } attached }
        && attached != claim.Binding!.Pod
            ? new IpAllocator.Command.Bind(new ClaimRequest(key, claim.Pool, claim.Addresses), cluster.Self, attached, MayReserve: false)
            : null;

    private OwnerChange? FindAdoption(string key) =>
        FindLocal(key) is { Binding.Pod: var pod } claim && pods.Find(pod.Namespace, pod.Name) is { } summary && summary.IsFor(pod)
        && ClaimRules.NextOwner(claim.Owner, summary.OwnerOfClaim) is var owner && owner != claim.Owner
            ? new OwnerChange(key, claim.Owner, owner)
            : null;

    private async Task<AskResult?> BindAsync(IpAllocator.Command.Bind bind, CancellationToken cancellationToken)
    {
        var (key, pool) = (bind.Request.Claim, bind.Request.Pool);
        if (Find(key) is { Binding: { } binding } claim && binding.Node == cluster.Self)
        {
            if (IsBoundToOther(key, bind.Pod) && IsInUse(key, claim, isStopping: false))
                return new AskResult.Unavailable(advice.Describe(key, binding, bind.Pod));
            // A new sandbox of the same pod does not need the cluster store.
            if (binding.Pod == bind.Pod && ClaimRules.Satisfies(claim, bind.Request)
                && ClaimRules.BlocksOf(cluster.State!, key).All(block => local.BlocksOf(pool, block.Cidr.IsV6).Contains(block)))
                return null;
        }
        return await local.AskForBlocksAsync(pool, bind, bind.Pod, cancellationToken);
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
    private bool IsInUse(string key, IpClaim claim, bool isStopping)
    {
        var pod = claim.Binding!.Pod;
        var mayRestart = pods.All is null || pods.FindActive(pod) is not null;
        // No other pod waits for a single pod's claim, and unbinding would release its addresses.
        return mayRestart && (!isStopping || claim.Owner is { IsPod: true }) || PortsOf(claim).Any() || _pendingAdds.ContainsValue((key, pod));
    }
}
