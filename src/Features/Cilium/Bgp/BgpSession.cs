using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cilium;

/// <summary>A peer of either of Cilium's BGP APIs, which keep the same settings in different places.</summary>
/// <param name="Source">The object that lists the peer.</param>
/// <param name="Peer">It has the fields peerAddress and peerASN.</param>
internal sealed record BgpSession(SourceObject Source, string Name, ObjectSelector? Nodes, SourceField LocalAsn, SourceField Peer)
{
    public const string Ipv4 = "IPv4", Ipv6 = "IPv6";

    /// <summary>The defaults of both Cilium and Fabric.</summary>
    private const int DefaultPort = 179, DefaultHoldSeconds = 90, DefaultRestartSeconds = 120;

    private const long MaxAsn = uint.MaxValue - 1;

    public SourceField Port { get; init; }

    public SourceField Multihop { get; init; }

    /// <summary>It has the field holdTimeSeconds. Fabric derives the other timers.</summary>
    public SourceField Timers { get; init; }

    public SourceField GracefulRestart { get; init; }

    public string? Secret { get; init; }

    /// <summary>The routes that the peer gets in each of its IP families.</summary>
    public IReadOnlyList<(string Family, IReadOnlyList<BgpRoutes> Routes)> Families { get; init; } = [];

    /// <summary>CiliumBGPPeeringPolicy writes the address as a CIDR.</summary>
    public string Address => Peer["peerAddress"].RequiredText().Split('/')[0];

    /// <returns>Null if the address is a variable.</returns>
    public string? AddressFamily => IpAddress.ParseOrNull(Address) is { } address ? address.IsV6 ? Ipv6 : Ipv4 : null;

    /// <param name="family">It has the fields afi and safi.</param>
    public static string ReadFamily(SourceField family) => (family["afi"].Text(), family["safi"].Text()) switch
    {
        ("ipv4", "unicast") => Ipv4,
        ("ipv6", "unicast") => Ipv6,
        _ => throw family.Refuse("Fabric's sessions carry only IPv4 and IPv6 unicast routes.", "Remove this family."),
    };

    public JsonObject ToSpec(IReadOnlyList<string> families)
    {
        CheckAddress();
        var restartSeconds = GracefulRestart["restartTimeSeconds"].CopyNumber(1, 4095, DefaultRestartSeconds);
        return new JsonObject
        {
            ["nodeSelector"] = Nodes.ToJson(), ["address"] = Address, ["port"] = Port.CopyNumber(1, ushort.MaxValue, DefaultPort),
            ["peerASN"] = Peer["peerASN"].CopyNumber(0, MaxAsn, byDefault: 0),
            ["localASN"] = LocalAsn.CopyNumber(1, MaxAsn) ?? throw LocalAsn.Refuse("It has no local AS number.", "Add one."),
            ["ebgpMultihop"] = Multihop.CopyNumber(1, byte.MaxValue, byDefault: 1),
            ["holdTimeSeconds"] = Timers["holdTimeSeconds"].CopyNumber(3, ushort.MaxValue, DefaultHoldSeconds),
            ["families"] = families is [var only] && only == AddressFamily ? null : families.ToJson(),
            ["passwordSecret"] = Secret is null ? null : new JsonObject { ["name"] = Secret },
            ["gracefulRestart"] = GracefulRestart["enabled"].IsTrue() ? new JsonObject { ["restartTimeSeconds"] = restartSeconds } : null,
        };
    }

    private void CheckAddress()
    {
        var field = Peer["peerAddress"];
        if (field.Text() is null && Peer["autoDiscovery"].IsSet)
            throw Peer["autoDiscovery"].Refuse("Fabric does not discover the router.", "Set peerAddress, and convert again.");
        if (FluxVariables.AreIn(Address))
            return;
        var address = IpAddress.ParseOrNull(Address) ?? throw field.Invalid("an IP address");
        if (Cidr.Parse("127.0.0.0/8").Contains(address) || address == IpAddress.Parse("::1"))
        {
            throw field.Refuse("The peer is a routing daemon on the node itself.",
                "Set options.bgp to kernel, write BGPAdvertisements, and let the daemon read routing table 179.");
        }
    }
}
