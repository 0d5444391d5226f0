using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Reads the peers of CiliumBGPClusterConfigs, with their CiliumBGPPeerConfigs and CiliumBGPAdvertisements.</summary>
internal sealed class BgpClusterConfigs(CiliumInput input, ConversionOutput output)
{
    public void Read(SourceObject source, Action<BgpSession> add)
    {
        var spec = SourceField.SpecOf(source);
        var nodes = spec["nodeSelector"].Selector();
        foreach (var instance in spec["bgpInstances"].Items())
        {
            if (instance["localPort"].IsSet)
                output.Note(NoteKind.Narrowed, source, instance["localPort"].Path, "Fabric's nodes open the sessions, and don't listen.",
                    "Let the router accept them.");
            foreach (var peer in instance["peers"].Items())
                output.Attempt(source, () => add(ReadPeer(new BgpSession(source, peer["name"].Text() ?? source.Name, nodes, instance["localASN"], peer))),
                    "peer");
        }
    }

    private BgpSession ReadPeer(BgpSession session)
    {
        var reference = session.Peer["peerConfigRef"];
        if (reference["name"].Text() is not { } name)
            return session;
        var config = input.Find(SourceKinds.BgpPeer, null, name) ?? throw reference.Refuse($"The {SourceKinds.BgpPeer} {name} is not in the input.", "Add it.");
        // Errors are noted on the cluster config, so the paths name the object that has the field.
        var spec = new SourceField(config.Json.At("spec"), $"({config}) spec");
        var transport = spec["transport"];
        if (transport["sourceInterface"].IsSet)
            output.Note(NoteKind.ChangedMeaning, config, "spec.transport.sourceInterface", BgpConverter.SourceAddressReason, BgpConverter.SourceAddressRemedy);
        return session with
        {
            Port = transport["peerPort"], Multihop = spec["ebgpMultihop"], GracefulRestart = spec["gracefulRestart"], Secret = spec["authSecretRef"].Text(),
            Timers = spec["timers"],
            Families = [.. spec["families"].Items()
                .Select(family => (BgpSession.ReadFamily(family), RoutesOf(config, family)))],
        };
    }

    private IReadOnlyList<BgpRoutes> RoutesOf(SourceObject config, SourceField family)
    {
        if (family["advertisements"].Selector() is not { } selector)
            return [];
        var selected = input[SourceKinds.BgpAdvertisement].Where(source => selector.Matches(source.Labels)).ToList();
        if (selected.Count == 0 && !input.IsCluster)
            output.Note(NoteKind.LeftOut, config, "spec.families", $"It selects no {SourceKinds.BgpAdvertisement} of the input.",
                "Add the advertisements with -f.");
        var routes = new List<BgpRoutes>();
        foreach (var source in selected)
        {
            output.Attempt(source, () =>
            {
                foreach (var entry in SourceField.SpecOf(source)["advertisements"].Items())
                    output.Attempt(source, () => routes.AddRange(ReadAdvertisement(source, entry)), "advertisement");
            });
        }
        return routes;
    }

    private List<BgpRoutes> ReadAdvertisement(SourceObject source, SourceField entry)
    {
        var type = entry["advertisementType"];
        var service = entry["service"];
        if (service["aggregationLengthIPv4"].Text() is not (null or "32") || service["aggregationLengthIPv6"].Text() is not (null or "128"))
            output.Note(NoteKind.Narrowed, source, service.Path, "Fabric advertises single addresses.",
                "Let the router accept host routes, and aggregate them there.");
        var routes = type.RequiredText() switch
        {
            // With pools, Cilium's nodes have no pod CIDR to advertise.
            "PodCIDR" => input.Config["ipam"] == "multi-pool" ? [] : [BgpRoutes.OfPodCidr(source)],
            "Service" => BgpRoutes.OfServices(source, entry["selector"], service["addresses"]),
            SourceKinds.PodPool => BgpRoutes.OfPodPools(source, entry["selector"].Selector(), input, output),
            _ => throw type.Refuse("Fabric advertises only the addresses of pods, Services and egress IPs.",
                "Advertise others with a routing daemon on the node."),
        };
        return [.. routes.Select(route => route.With(entry["attributes"]))];
    }
}
