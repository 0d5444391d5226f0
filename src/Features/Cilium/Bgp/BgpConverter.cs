using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Bgp;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Converts Cilium's BGP objects to BGPPeers and BGPAdvertisements. No peer gets a route that Cilium did not send to it.</summary>
internal sealed partial class BgpConverter(CiliumInput input, ConversionOutput output)
{
    public const string SourceAddressReason = "Fabric takes the router ID and the sessions' source address from the node.";

    public const string SourceAddressRemedy = "Let the router accept sessions from the nodes' own addresses.";

    private const string Setting = "enable-bgp-control-plane";

    /// <summary>A peer's name becomes a label of at most 63 characters, and may get a number.</summary>
    private const int MaxNameLength = 58;

    private readonly List<(BgpSession Session, ConvertedObject Peer, List<BgpRoutes> Routes)> _peers = [];

    public static void Convert(CiliumInput input, ConversionOutput output) => new BgpConverter(input, output).Convert();

    private void Convert()
    {
        foreach (var source in output.InEffect(input, SourceKinds.BgpCluster, Setting))
            output.Attempt(source, () => new BgpClusterConfigs(input, output).Read(source, AddPeer));
        foreach (var source in output.InEffect(input, SourceKinds.BgpPeeringPolicy, Setting))
            output.Attempt(source, () => new BgpPeeringPolicies(input, output).Read(source, AddPeer));
        NoteUnused();
        if (_peers.Count == 0)
            return;
        AddAdvertisements();
        output.SetValue("options.bgp", "frr");
        if (_peers.Select(peer => peer.Session.Secret).OfType<string>().Distinct().Order(StringComparer.Ordinal).ToJson() is { } secrets)
            output.SetValue("bgp.passwordSecrets", secrets);
    }

    private void AddPeer(BgpSession session)
    {
        var families = FamiliesOf(session);
        var spec = session.ToSpec([.. families.Select(family => family.Family).Distinct()]);
        if (_peers.Exists(other => other.Session.Source == session.Source && other.Session.LocalAsn.Text() != session.LocalAsn.Text()))
            throw session.LocalAsn.Refuse("A node has one AS number, and an earlier peer has another.", "Use one number for all peers of a node.");
        var routes = families.SelectMany(family => family.Routes).DistinctBy(route => route.Key).ToList();
        // A BGPAdvertisement applies to all families of a peer.
        foreach (var omitted in routes.Where(route => !families.TrueForAll(family => family.Routes.Any(other => other.Key == route.Key))).ToList())
        {
            output.Note(NoteKind.LeftOut, omitted.Source, null, $"The peer {session.Name} gets it in only one of its IP families, which Fabric can't express.",
                "Give each family a peer of its own, at the router's IPv4 and IPv6 address, and convert again.");
            routes.Remove(omitted);
        }
        var name = InvalidInName().Replace(session.Name.ToLowerInvariant(), "-");
        name = name[..Math.Min(name.Length, MaxNameLength)].Trim('-');
        _peers.Add((session, output.Add(session.Source, "BGPPeer", spec, name is "" ? "peer" : name), routes));
        if (session.AddressFamily == BgpSession.Ipv6 && families.Exists(family => family.Family == BgpSession.Ipv4))
        {
            output.Note(NoteKind.ChangedMeaning, session.Source, session.Peer.Path,
                "FRR sends router advertisements on a link whose IPv6 session carries IPv4 routes.",
                "In a subnet with other hosts, give each family a peer of its own.");
        }
        if (session.Secret is { } secret)
            output.Note(NoteKind.Action, session.Source, null, $"Its password is in the Secret {secret}.", "Copy the Secret to the namespace fabric-system.");
    }

    /// <summary>The families in which the peer gets routes, of those that the cluster has.</summary>
    private List<(string Family, IReadOnlyList<BgpRoutes> Routes)> FamiliesOf(BgpSession session) =>
    [
        .. session.Families.Where(family => family.Routes.Count > 0 && (input.Config.Source is null
            || (family.Family == BgpSession.Ipv6 ? input.Config.IsOn("enable-ipv6") : input.Config.IsOn("enable-ipv4", byDefault: true)))),
    ];

    private void AddAdvertisements()
    {
        foreach (var group in _peers.SelectMany(peer => peer.Routes, (peer, routes) => (peer.Peer, Routes: routes)).GroupBy(pair => pair.Routes.Key))
        {
            var (routes, peers) = (group.First().Routes, group.Select(pair => pair.Peer).ToList());
            ObjectSelector? selector = null;
            if (peers.Count < _peers.Count)
            {
                selector = Selectors.OneOf(BgpFeature.PeerNameLabel, peers.Select(peer => peer.Name));
                peers.ForEach(peer => peer.Json["metadata"]!["labels"] = new JsonObject { [BgpFeature.PeerNameLabel] = peer.Name });
            }
            output.Add(routes.Source, "BGPAdvertisement", routes.ToSpec(selector));
        }
    }

    private void NoteUnused()
    {
        foreach (var source in input[SourceKinds.BgpOverride])
        {
            output.Note(NoteKind.LeftOut, source, null, $"Settings for single nodes are not converted. {SourceAddressReason}",
                $"{SourceAddressRemedy} For another AS number, write a BGPPeer with a nodeSelector.");
        }
        var sent = _peers.SelectMany(peer => peer.Session.Families).SelectMany(family => family.Routes).Select(routes => routes.Source).ToHashSet();
        var referenced = _peers.Select(peer => peer.Session.Peer["peerConfigRef"]["name"].Text()).ToHashSet();
        var unused = input[SourceKinds.BgpAdvertisement].Where(source => !sent.Contains(source))
            .Concat(input[SourceKinds.BgpPeer].Where(source => !referenced.Contains(source.Name)));
        foreach (var source in unused.Where(source => output.Notes.All(note => note.Source != source)))
            output.Note(_peers.Count == 0 && !input.IsCluster ? NoteKind.LeftOut : NoteKind.Information, source, null, "It has no effect on a converted peer.");
    }

    [GeneratedRegex("[^a-z0-9]+")]
    private static partial Regex InvalidInName();
}
