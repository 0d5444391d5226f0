using System.Text.Json.Nodes;
using Fabric.VirtualIps;

namespace Fabric.Bgp;

/// <summary>Converts MetalLB's BGP objects for <c>fabric convert metallb</c>.</summary>
internal sealed class MetalLbBgpConverter : IMetalLbConverter
{
    public IEnumerable<string> Resources => ["bgpadvertisements.metallb.io", "bgppeers.metallb.io", "bfdprofiles.metallb.io", "communities.metallb.io"];

    public string Description => ", BGP peers and advertisements";

    public string AdvertisementKind => "BGPAdvertisement";

    public IReadOnlyDictionary<string, string[]> Fields => new Dictionary<string, string[]>
    {
        ["BGPAdvertisement"] =
        [
            "ipAddressPools", "ipAddressPoolSelectors", "nodeSelectors", "serviceSelectors", "peers", "communities", "localPref", "aggregationLength",
            "aggregationLengthV6",
        ],
        ["BGPPeer"] =
        [
            "myASN", "localASN", "peerASN", "dynamicASN", "peerAddress", "interface", "peerPort", "holdTime", "keepaliveTime", "sourceAddress", "routerID",
            "nodeSelectors", "password", "passwordSecret", "bfdProfile", "ebgpMultiHop", "enableGracefulRestart", "vrf", "disableMP", "dualStackAddressFamily",
        ],
        ["BFDProfile"] = ["receiveInterval", "transmitInterval", "detectMultiplier"],
        ["Community"] = ["communities"],
    };

    public IEnumerable<JsonObject> Convert(MetalLbConversion conversion, IReadOnlyList<MetalLbObject> pools)
    {
        var bgp = new MetalLbBgp(conversion.Objects, conversion.Warnings);
        var families = pools.Where(pool => conversion.Advertisements(AdvertisementKind, pool).Count > 0).SelectMany(pool => pool.Spec?.Addresses ?? [])
            .Select(MetalLbBgp.FamilyOf).ToHashSet();
        var peers = conversion.Convert("BGPPeer", "peer", "BGPPeer", peer => bgp.ConvertPeer(peer, families));
        bgp.ValidatePeers(peers, families);
        peers.ForEach(peer => peer["metadata"]!["labels"] = new JsonObject { [BgpFeature.PeerNameLabel] = $"{peer["metadata"]!["name"]}" });
        return [.. peers,
            .. conversion.Convert(AdvertisementKind, "advertisement", "BGPAdvertisement", source => Advertisement(source.Spec ?? new MetalLbSpec()))];

        JsonNode Advertisement(MetalLbSpec spec) =>
            bgp.ConvertAdvertisement(spec, [.. pools.Where(pool => MetalLbConversion.Selects(spec, pool)).Select(pool => pool.Metadata!.Name!)]);
    }
}
