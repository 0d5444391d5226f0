using System.Collections.Immutable;
using System.Text;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>A PodIPClaim object with its parsed spec.</summary>
/// <param name="Fault">Names the invalid field; null if the spec is valid.</param>
internal sealed record ObservedClaim(PodIPClaimObject Object, ClaimRequest Request, string? Fault)
{
    /// <summary>Marks a claim that Fabric has created, as APIVERSION/KIND/NAME/UID of its owner. Backups keep it, but drop the owner reference.</summary>
    public const string CreatedForAnnotation = "fabric.cni.dev/created-for";

    private const int MaxCreatedForLength = 500;

    public string Key => Request.Claim;

    /// <summary>The owner in the annotation; null for a user's claim.</summary>
    public ClaimOwner? CreatedFor => Request.Owner;

    public bool IsDeleting => Object.Metadata.DeletionTimestamp is not null;

    /// <summary>The request for the addresses in the status. A claim that is restored from a backup gets these again.</summary>
    public ClaimRequest RequestWithStatusAddresses => Request with
    {
        Addresses = OnePerFamily(Request.Addresses.Concat((Object.Status?.Addresses ?? []).Select(IpAddress.ParseOrNull).OfType<IpAddress>())),
    };

    public bool HasReferenceTo(ClaimOwner owner) => Object.Metadata.OwnerReferences?.Any(reference => reference.Uid == owner.Uid) == true;

    /// <summary>Whether the object was created with other addresses than its name has in the store. A later change of the spec has no effect.</summary>
    public bool Replaces(IpClaim claim) => Fault is null && Object.Metadata.Generation == 1 && !ClaimRules.Satisfies(claim, Request);

    public static string Format(ClaimOwner owner) => $"{owner.ApiVersion}/{owner.Kind}/{owner.Name}/{owner.Uid}";

    public static ObservedClaim Of(PodIPClaimObject claim)
    {
        var texts = claim.Spec?.Addresses ?? [];
        var addresses = OnePerFamily(texts.Select(IpAddress.ParseOrNull).OfType<IpAddress>());
        var fault = addresses.Length == texts.Length ? null
            : $"spec.addresses must be IP addresses without a prefix length, at most one of each family, not '{string.Join("', '", texts)}'";
        var owner = ParseOwner(claim.Metadata.Annotations?.GetValueOrDefault(CreatedForAnnotation));
        return new ObservedClaim(claim, new ClaimRequest($"{ObjectKey.Of(claim)}", claim.Spec?.Pool ?? "", addresses, owner), fault);
    }

    public static ObjectKey ParseKey(string key) => new(key[..key.IndexOf('/')], key[(key.IndexOf('/') + 1)..]);

    private static ImmutableArray<IpAddress> OnePerFamily(IEnumerable<IpAddress> addresses) => [.. addresses.DistinctBy(address => address.IsV6)];

    private static ClaimOwner? ParseOwner(string? text) => text is { Length: <= MaxCreatedForLength } && Ascii.IsValid(text)
        && text.Split('/', StringSplitOptions.RemoveEmptyEntries) is [_, .., ClaimOwner.PodKind or ClaimOwner.StatefulSetKind, var name, var uid] parts
        ? new ClaimOwner(string.Join('/', parts[..^3]), parts[^3], name, uid)
        : null;
}
