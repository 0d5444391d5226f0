using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using static Fabric.Bgp.Agent.BgpFields;

namespace Fabric.Bgp.Agent;

/// <summary>A router that some nodes peer with.</summary>
/// <param name="NodeSelector">Null: all nodes.</param>
internal sealed record BgpPeer(BgpNeighbor Neighbor, ImmutableSortedDictionary<string, string>? Labels, ObjectSelector? NodeSelector);

/// <summary>Reads BGPPeer objects.</summary>
/// <remarks>The API server has checked what a schema can express, but an older schema may have let other values pass.</remarks>
internal static class BgpPeerReader
{
    private const int MaxReceiveRules = 256;

    /// <param name="readSecret">Gives a Secret's data, or throws a <see cref="FormatException"/> that says why it can't.</param>
    /// <exception cref="FormatException">A field is invalid; the message names it.</exception>
    public static BgpPeer Read(BgpPeerObject peer, Func<string, ImmutableSortedDictionary<string, byte[]>> readSecret)
    {
        var spec = peer.Spec ?? new BgpPeerSpec();
        if (spec.Address is null == spec.Interface is null)
            throw new FormatException("spec must have either address, or interface for an unnumbered session");
        IpAddress? address = spec.Address is { } text ? Address("spec.address", text) : null;
        var neighbor = new BgpNeighbor(peer.Metadata.Name!, address, spec.Interface is { } name ? Interface("spec.interface", name) : null,
            spec.PeerASN is null ? null : Asn("spec.peerASN", spec.PeerASN), Asn("spec.localASN", spec.LocalASN))
        {
            Port = Number("spec.port", spec.Port ?? BgpNeighbor.DefaultPort, 1, ushort.MaxValue),
            MultihopTtl = spec.EbgpMultihop is null ? null : Number("spec.ebgpMultihop", spec.EbgpMultihop, 2, 255),
            HoldSeconds = Number("spec.holdTimeSeconds", spec.HoldTimeSeconds ?? BgpNeighbor.DefaultHoldSeconds, 3, ushort.MaxValue),
            // False is IPv4, and true IPv6. The default is the address's family, or both for an unnumbered session.
            Families = spec.Families is { IsEmpty: false } families ? [.. families.Select(IsV6).Distinct().Order()]
                : address is { } a ? [a.IsV6] : [false, true],
            Password = spec.PasswordSecret is { } secret ? PasswordOf(secret, readSecret) : null,
            RestartSeconds = spec.GracefulRestart is { } restart
                ? Number("spec.gracefulRestart.restartTimeSeconds", restart.RestartTimeSeconds ?? BgpNeighbor.DefaultRestartSeconds, 1, 4095) : null,
            Bfd = spec.Bfd is not { } bfd ? null : new BfdTimers(
                Number("spec.bfd.intervalMilliseconds", bfd.IntervalMilliseconds ?? 200, 10, 60_000), Number("spec.bfd.multiplier", bfd.Multiplier ?? 3, 2, 255)),
            AcceptedPrefixes = ReadReceiveRules(spec.Receive ?? []),
        };
        if (neighbor is { MultihopTtl: not null, Interface: not null })
            throw new FormatException("spec.ebgpMultihop needs spec.address: an unnumbered session is on one link");
        return new BgpPeer(neighbor, peer.Metadata.Labels, spec.NodeSelector?.ValidateOrNull("spec.nodeSelector"));
    }

    private static bool IsV6(string family, int index) =>
        family is "IPv4" or "IPv6" ? family == "IPv6" : throw new FormatException($"spec.families[{index}] must be IPv4 or IPv6, not '{Truncate(family)}'");

    private static BgpPassword PasswordOf(SecretKeyRef secret, Func<string, ImmutableSortedDictionary<string, byte[]>> readSecret)
    {
        var (name, key) = (secret.Name ?? throw new FormatException("spec.passwordSecret.name is missing"), secret.Key ?? "password");
        return readSecret(name).TryGetValue(key, out var bytes)
            ? Password($"spec.passwordSecret: the key {Truncate(key)} of the Secret {name}", bytes)
            : throw new FormatException($"spec.passwordSecret: the Secret {name} has no key {Truncate(key)}: add it, or correct spec.passwordSecret.key");
    }

    private static ImmutableArray<PrefixRange> ReadReceiveRules(ImmutableArray<ReceiveSpec> rules) => rules.Length > MaxReceiveRules
        ? throw new FormatException($"spec.receive has {rules.Length} entries: give at most {MaxReceiveRules}")
        :
        [
            .. rules.Select((rule, i) => Cidr.TryParse(rule.Prefix, null, out var prefix)
                ? new PrefixRange(prefix,
                    (int)Number($"spec.receive[{i}].maxLength", rule.MaxLength ?? prefix.PrefixLength, (uint)prefix.PrefixLength, (uint)prefix.Network.Width))
                : throw new FormatException($"spec.receive[{i}].prefix must be ADDRESS/LENGTH with the host bits zero, not '{Truncate(rule.Prefix ?? "")}'")),
        ];
}
