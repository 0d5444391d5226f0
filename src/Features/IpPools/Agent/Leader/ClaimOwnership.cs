using System.Collections.Immutable;
using Fabric.Kubernetes;

namespace Fabric.IpPools.Agent;

/// <summary>Decides who owns a claim whose object and whose entry in the store disagree. Pure.</summary>
/// <remarks>The object says whether Fabric manages the claim. The store says for which owner, because the pod's node sees an adoption first.</remarks>
internal static class ClaimOwnership
{
    /// <summary>A claim that Fabric made for a single pod ends with that pod's sandbox, so that finished Jobs keep no addresses.</summary>
    public static bool IsObsolete(IpClaim claim) => claim is { Binding: null, Owner.IsPod: true };

    /// <summary>Whether the object is left over from another pod or owner. It then goes without releasing any address.</summary>
    public static bool IsStale(ObservedClaim observed, IpClaim? claim)
    {
        if (observed.CreatedFor is not { } createdFor)
            return false;
        var isOfOtherPod = createdFor.IsPod && (claim is null || !ClaimRules.Satisfies(claim, observed.Request));
        // The garbage collector deletes the object of a former owner, although a pod of the next one may have the claim already.
        return isOfOtherPod || observed.IsDeleting && claim is not null && ClaimRules.NextOwner(createdFor, claim.Owner) != createdFor;
    }

    /// <summary>The owner that the store should record.</summary>
    /// <param name="findAdopter">Finds the present StatefulSet of a name in a namespace.</param>
    public static ClaimOwner? OwnerOf(ObservedClaim observed, IpClaim claim, Func<string, string, ClaimOwner?> findAdopter)
    {
        if (observed.CreatedFor is not { } createdFor)
            return ReferencesToOwners(observed).Any() ? claim.Owner : null;
        return IsOrphan(observed, claim)
            ? findAdopter(observed.Object.Metadata.Namespace!, createdFor.Name) ?? createdFor
            : ClaimRules.NextOwner(createdFor, claim.Owner);
    }

    /// <summary>Whether a StatefulSet's claim has lost its owner reference, in a backup or by <c>--cascade=orphan</c>, and has not been adopted yet.</summary>
    public static bool IsOrphan(ObservedClaim observed, IpClaim claim) =>
        observed.CreatedFor is { IsPod: false } createdFor && createdFor == claim.Owner && !observed.HasReferenceTo(createdFor);

    /// <summary>The StatefulSets that own claims, by namespace and name. The claims of ordinals without a pod learn of their adopter from these.</summary>
    public static ILookup<(string Namespace, string Name), ClaimOwner> StatefulSetsOf(IEnumerable<ObservedClaim> objects) => objects
        .Where(observed => observed is { IsDeleting: false, CreatedFor: { IsPod: false } owner } && observed.HasReferenceTo(owner))
        .ToLookup(observed => (observed.Object.Metadata.Namespace!, observed.CreatedFor!.Name), observed => observed.CreatedFor!);

    /// <summary>The metadata that makes an object the owner's.</summary>
    /// <param name="observed">Null for a new object.</param>
    public static ObjectMeta MetadataFor(ClaimOwner owner, ObservedClaim? observed)
    {
        var others = observed is null ? [] : (observed.Object.Metadata.OwnerReferences ?? []).Except(ReferencesToOwners(observed));
        return new ObjectMeta(
            Annotations: ImmutableSortedDictionary<string, string>.Empty.Add(ObservedClaim.CreatedForAnnotation, ObservedClaim.Format(owner)),
            OwnerReferences: [.. others, new(owner.ApiVersion, owner.Kind, owner.Name, owner.Uid)]);
    }

    /// <remarks>Earlier releases wrote such a reference, but no annotation.</remarks>
    private static IEnumerable<OwnerReference> ReferencesToOwners(ObservedClaim observed) =>
        (observed.Object.Metadata.OwnerReferences ?? []).Where(reference => reference.Kind is ClaimOwner.PodKind or ClaimOwner.StatefulSetKind);
}
