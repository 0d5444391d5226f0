using Fabric.Agent.Kubernetes;

namespace Fabric.IpPools.Agent;

/// <summary>What a Pod's annotations and workload say about its pool and claim.</summary>
internal static class PodWorkload
{
    public const string PoolAnnotation = "fabric.cni.dev/ip-pool", ClaimAnnotation = "fabric.cni.dev/ip-claim";

    /// <summary>Fabric writes POOL/UID into it. The uid tells a restored pod from the original, which does not wait for a pool that was deleted.</summary>
    public const string AssignedPoolAnnotation = "fabric.cni.dev/assigned-ip-pool";

    /// <summary>A StatefulSet gives each of its pods this label, with the pod's name.</summary>
    public const string PodNameLabel = "statefulset.kubernetes.io/pod-name";

    extension(PodSummary pod)
    {
        public string? RequestedPool => pod.Annotation(PoolAnnotation);

        public string? RequestedClaim => pod.Annotation(ClaimAnnotation);

        public bool RequestsPool => (pod.RequestedPool ?? pod.RequestedClaim) is not null;

        /// <summary>The pool of the pod that it was restored or copied from; null if there is none.</summary>
        public string? RestoredPool => pod.Annotation(AssignedPoolAnnotation)?.Split('/') is [var pool, var uid] && uid != pod.Uid ? pool : null;

        public string AssignmentTo(string pool) => $"{pool}/{pod.Uid}";

        public string ClaimKey => $"{pod.Namespace}/{pod.RequestedClaim ?? pod.Name}";

        /// <summary>Whether it is a StatefulSet's pod without its owner reference, as after a restore from a backup.</summary>
        public bool IsOrphan => pod.Controller is null && pod.PolicyInfo?.Labels.GetValueOrDefault(PodNameLabel) == pod.Name;

        /// <summary>Whether it gets a claim that exists, whichever pool selects it.</summary>
        public bool UsesClaim => pod.RequestedClaim is not null || pod.Controller?.Kind == ClaimOwner.StatefulSetKind || pod.IsOrphan;

        /// <summary>The owner of the claim that Fabric creates for it; null if it names a claim.</summary>
        /// <remarks>That is its StatefulSet (also OpenKruise's), or else the pod, since other workloads have no stable pod names.</remarks>
        public ClaimOwner? OwnerOfClaim => pod switch
        {
            { RequestedClaim: not null } => null,
            { Controller: { Kind: ClaimOwner.StatefulSetKind } set } => new(set.ApiVersion, set.Kind, set.Name, set.Uid),
            _ => new("v1", ClaimOwner.PodKind, pod.Name, pod.Uid),
        };
    }
}
