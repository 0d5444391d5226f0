using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Replaces names and addresses by pseudonyms. They are deterministic for a key, and can't be reversed without it.</summary>
/// <remarks>
/// If two addresses share a prefix, their pseudonyms share one of the same length, so subnets stay subnets (as in Crypto-PAn; Xu and others, 2002). The
/// first 8 and last 8 bits of an IPv4 address are unchanged (IPv6: the first 16 and last 64), so that private networks and gateways are still recognised.
/// </remarks>
public sealed class Pseudonyms(byte[] key)
{
    // Prefix of Fabric's well-known MAC addresses (docs/ovs-pipeline.md), which are not sensitive.
    private const ulong FabricMacPrefix = 0x0a_fa_b0;

    private readonly Dictionary<(bool IsV6, int Length, UInt128 Prefix), UInt128> _flipBits = [];
    private readonly Dictionary<(string Kind, string Name), string> _names = [];

    /// <param name="kind">The pseudonym's prefix: <c>pod</c>, <c>ns</c>, <c>node</c>.</param>
    public string MapName(string kind, string name)
    {
        if (name.Length == 0)
            return name;
        if (!_names.TryGetValue((kind, name), out var pseudonym))
            _names[(kind, name)] = pseudonym = $"{kind}-{Convert.ToHexStringLower(Hash(kind, name).AsSpan(0, 5))}";
        return pseudonym;
    }

    /// <summary>Replaces a hexadecimal id by another of the same format.</summary>
    public string MapId(string id)
    {
        if (_names.TryGetValue(("id", id), out var cached))
            return cached;
        var digits = Convert.ToHexStringLower(Hash("id", id));
        return _names[("id", id)] = string.Create(id.Length, (id, digits), static (span, from) =>
        {
            for (var i = 0; i < span.Length; i++)
                span[i] = char.IsAsciiLetterOrDigit(from.id[i]) ? from.digits[i % from.digits.Length] : from.id[i];
        });
    }

    public IpAddress MapAddress(IpAddress address)
    {
        var bits = address.Bits;
        if (!address.IsV6)
        {
            // 0.0.0.0/8, loopback, link-local and multicast addresses and netmasks are not sensitive.
            return (uint)bits >> 24 is 0 or 127 or >= 224 || (uint)bits >> 16 == 0xA9FE
                ? address
                : IpAddress.V4((uint)Scramble(address, 8, 24));
        }
        // An EUI-64 link-local address is rebuilt from the pseudonym of its MAC address, and an IPv4-mapped one from that of its IPv4
        // address. :: and multicast are not sensitive.
        return (ulong)(bits >> 64) switch
        {
            0xFE80_0000_0000_0000 when ((ulong)bits >> 24 & 0xFFFF) == 0xFFFE => MapMac(MacOf((ulong)bits)).LinkLocal(),
            0 when bits >> 32 == 0xFFFF => IpAddress.V6(bits >> 32 << 32 | MapAddress(IpAddress.V4((uint)bits)).Bits),
            0 => address,
            var high when high >> 54 == 0xFE80 >> 6 || high >> 56 == 0xFF => address,
            _ => IpAddress.V6(Scramble(address, 16, 64)),
        };
    }

    public MacAddress MapMac(MacAddress mac) => mac.IsMulticast || mac.Bits == 0 || mac.Bits >> 24 == FabricMacPrefix
        ? mac
        : MacAddress.LocallyAdministered(BinaryPrimitives.ReadUInt64BigEndian(Hash("mac", mac.ToString())) & 0xFFFF_FFFF_FFFF);

    /// <summary>Replaces the id of an interned text that retention has dropped.</summary>
    public long MapTextId(long id) => BinaryPrimitives.ReadInt64BigEndian(Hash("text", $"{id}")) & long.MaxValue;

    private static MacAddress MacOf(ulong interfaceId) =>
        new((interfaceId >> 40 ^ 0x02_0000) << 24 | interfaceId & 0xFF_FFFF);

    // A hash of the preceding bits decides whether a bit is flipped, so common prefixes stay common.
    private UInt128 Scramble(IpAddress address, int from, int to)
    {
        var bits = address.Bits;
        for (var i = from; i < to; i++)
        {
            var shift = address.Width - i;
            bits ^= FlipBit(address.IsV6, i, address.Bits >> shift) << (shift - 1);
        }
        return bits;
    }

    private UInt128 FlipBit(bool isV6, int length, UInt128 prefix)
    {
        if (!_flipBits.TryGetValue((isV6, length, prefix), out var bit))
            _flipBits[(isV6, length, prefix)] = bit = (UInt128)(Hash("bit", $"{isV6}/{length}/{prefix}")[0] & 1);
        return bit;
    }

    private byte[] Hash(string kind, string text) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes($"{kind}\0{text}"));
}
