using System.Collections.Immutable;
using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>A PodIPClaim object with its parsed spec.</summary>
/// <param name="Fault">Names the invalid field; null if the spec is valid.</param>
internal sealed record ObservedClaim(PodIPClaimObject Object, ClaimRequest Request, string? Fault)
{
    public string Key => Request.Claim;

    public bool IsDeleting => Object.Metadata.DeletionTimestamp is not null;

    /// <summary>The request for the addresses in the status. A claim that is restored from a backup gets these again.</summary>
    public ClaimRequest RequestWithStatusAddresses => Request with
    {
        Addresses = [.. Request.Addresses.Concat((Object.Status?.Addresses ?? []).Select(Parse).OfType<IpAddress>()).DistinctBy(address => address.IsV6)],
    };

    public static ObservedClaim Of(PodIPClaimObject claim)
    {
        var texts = claim.Spec?.Addresses ?? [];
        ImmutableArray<IpAddress> addresses = [.. texts.Select(Parse).OfType<IpAddress>().DistinctBy(address => address.IsV6)];
        var fault = addresses.Length == texts.Length ? null
            : $"spec.addresses must be IP addresses without a prefix length, at most one of each family, not '{string.Join("', '", texts)}'";
        return new ObservedClaim(claim, new ClaimRequest($"{ObjectKey.Of(claim)}", claim.Spec?.Pool ?? "", addresses), fault);
    }

    public static ObjectKey ParseKey(string key) => new(key[..key.IndexOf('/')], key[(key.IndexOf('/') + 1)..]);

    private static IpAddress? Parse(string? text) => IpAddress.TryParse(text, CultureInfo.InvariantCulture, out var address) ? address : null;
}
