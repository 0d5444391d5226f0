using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;

namespace Fabric.IpPools.Agent;

/// <summary>Plans the writes that make PodIPClaim objects show the cluster's claims.</summary>
internal sealed class ClaimPublisher(ObjectWriter writer, KubernetesLink kubernetes, TimeProvider time)
{
    /// <summary>The objects that are up to date, each with the claim that it shows.</summary>
    private readonly ConditionalWeakTable<ObservedClaim, IpClaim> _inSync = [];

    /// <summary>Whether a pass can skip the object.</summary>
    public bool IsInSync(ObservedClaim observed, IpClaim? claim) => _inSync.TryGetValue(observed, out var published) && published == claim;

    /// <summary>Creates a claim's object. The spec has the addresses, because backups often omit the status.</summary>
    public void Create(string key, IpClaim claim)
    {
        var (ns, name) = ObservedClaim.ParseKey(key);
        var metadata = ClaimOwnership.MetadataFor(claim.Owner!, null) with { Name = name, Namespace = ns, Finalizers = [ProtectionFinalizer.Name] };
        writer.Set(ObjectWrite.Create(PodIPClaimObject.Resource, new PodIPClaimObject(metadata, new PodIPClaimSpec(claim.Pool, TextsOf(claim)))));
    }

    /// <param name="refusal">Why an object has no claim.</param>
    /// <param name="hasWaitExpired">Whether the node of the waiting pod has stopped renewing its entry.</param>
    public void Update(ObservedClaim observed, IpClaim? claim, string? refusal, bool hasWaitExpired)
    {
        var (o, isStale) = (observed.Object, ClaimOwnership.IsStale(observed, claim));
        var waiting = hasWaitExpired || claim?.Binding?.Pod.Uid == o.Status?.Waiting?.Uid ? null : o.Status?.Waiting;
        if (isStale && !observed.IsDeleting)
            writer.Set(ObjectWrite.Delete(PodIPClaimObject.Resource, o));
        else if (observed.IsDeleting ? claim is null || isStale : !ProtectionFinalizer.IsSetOn(o))
            ProtectionFinalizer.Update(writer, PodIPClaimObject.Resource, o, isSet: !observed.IsDeleting);
        else if (claim?.Owner is { } owner && owner != observed.CreatedFor && !observed.IsDeleting && !observed.Replaces(claim))
            writer.Set(ObjectWrite.Metadata(PodIPClaimObject.Resource, o, ClaimOwnership.MetadataFor(owner, observed)));
        else if (claim is not null)
            SetStatus(observed, claim, ConditionOf(observed, claim), waiting);
        else if ((observed.Fault ?? refusal) is { } message)
            SetStatus(observed, null, ReadyCondition.False(observed.Fault is null ? ReadyCondition.Pending : ReadyCondition.Invalid, message), waiting);
    }

    private static ImmutableArray<string> TextsOf(IpClaim claim) => [.. claim.Addresses.Select(address => $"{address}")];

    private static ReadyCondition ConditionOf(ObservedClaim observed, IpClaim claim)
    {
        var (pod, addresses) = (claim.Binding?.Pod.Name, string.Join(", ", claim.Addresses));
        if (observed.IsDeleting)
            return ReadyCondition.False(ReadyCondition.InUse, $"the claim is deleted when its pod {pod} is gone");
        if (observed.Replaces(claim))
            return ReadyCondition.False(ReadyCondition.Pending, $"pod {pod} got {addresses} before this claim existed: delete the pod");
        if (observed.Fault is not null || !ClaimRules.Satisfies(claim, observed.Request))
            return ReadyCondition.False(ReadyCondition.Immutable, $"the claim keeps its addresses of PodIPPool {claim.Pool}: restore the spec, or recreate the claim");
        var orphan = ClaimOwnership.IsOrphan(observed, claim) ? $"; it has no owner until a pod of StatefulSet {claim.Owner!.Name} uses a claim" : "";
        return claim.Binding is { } binding
            ? new ReadyCondition(true, "Bound", $"pod {pod} on node {binding.Node.Node} has the addresses{orphan}")
            : new ReadyCondition(true, "Reserved", $"the addresses are reserved, and no pod has them{orphan}");
    }

    private void SetStatus(ObservedClaim observed, IpClaim? claim, ReadyCondition ready, WaitingPod? waiting)
    {
        var (o, old) = (observed.Object, observed.Object.Status ?? new PodIPClaimStatus());
        // A restored claim that waits for its pool keeps the record of its addresses.
        var addresses = claim is null ? old.Addresses ?? [] : TextsOf(claim);
        var (mac, pod, node) = (claim is null ? null : $"{IpClaim.MacOf(observed.Key)}", claim?.Binding?.Pod.Name, claim?.Binding?.Node.Node.Value);
        // A waiting pod's Event quotes the message of a False condition, which therefore does not name that pod.
        if (waiting is not null && ready.IsTrue)
            ready = ready with { Message = $"{ready.Message}; pod {waiting.Pod} on node {waiting.Node} waits for them" };
        var oldReady = ReadyCondition.Find(old.Conditions);
        if ((old.ObservedGeneration, old.Mac, old.Pod, old.Node, old.Waiting, oldReady) == (o.Metadata.Generation, mac, pod, node, waiting, ready)
            && addresses.SequenceEqual(old.Addresses ?? []))
        {
            if (claim is not null && waiting is null && !ClaimOwnership.IsOrphan(observed, claim))
                _inSync.AddOrUpdate(observed, claim);
            return;
        }
        // The pod's node does not watch the objects.
        if (claim?.Binding is { } binding && !observed.IsDeleting && observed.Replaces(claim) && oldReady != ready)
            kubernetes.Report(binding.Pod, MissedPoolReporter.PoolIgnored, $"PodIPClaim {observed.Key} asks for other addresses, but {ready.Message}");
        writer.Set(ObjectWrite.Status(PodIPClaimObject.Resource, o, (ready, string.Join(',', addresses), pod, node, waiting), () =>
        {
            var status = ready.ToStatus(o, old.Conditions, time.GetUtcNow());
            status["addresses"] = new JsonArray([.. addresses.Select(text => JsonValue.Create(text))]);
            (status["mac"], status["pod"], status["node"]) = (mac, pod, node);
            if (waiting is null)
                status["waiting"] = null;
            return status;
        }));
    }
}
