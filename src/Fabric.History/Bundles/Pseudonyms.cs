using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Replaces names and addresses by pseudonyms. They are deterministic for a key, and can't be reversed without it.</summary>
/// <remarks>
/// If two addresses share a prefix, their pseudonyms share one of the same length, so subnets stay subnets (as in Crypto-PAn; Xu and others, 2002).
/// Two things stay recognizable, because diagnoses depend on them: the well-known range of an address, and a gateway's offset in its block.
/// </remarks>
public sealed class Pseudonyms(byte[] key)
{
    // Prefix of Fabric's well-known MAC addresses (docs/ovs-pipeline.md), which are not sensitive.
    private const ulong FabricMacPrefix = 0x0a_fa_b0;

    private const ulong SolicitedNodeMacPrefix = 0x33_33_ff;

    private const int V4BlockLength = 24, V6BlockLength = 64;

    /// <summary>Addresses that are the same in every network, and netmasks.</summary>
    private static readonly Cidr[] s_keptRanges = Parse("0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::/112", "ff00::/8");

    private static readonly Cidr s_solicitedNode = Cidr.Parse("ff02::1:ff00:0/104"), s_mapped = Cidr.Parse("::ffff:0:0/96"),
        s_linkLocal = Cidr.Parse("fe80::/64");

    /// <summary>A pseudonym is in one of these ranges exactly if its address is.</summary>
    private static readonly Cidr[] s_ranges =
        [.. s_keptRanges, s_solicitedNode, s_mapped, s_linkLocal, .. Parse("10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16", "fd00::/8")];

    private readonly HashSet<(bool IsV6, int Length)> _blockLengths = [(false, V4BlockLength), (true, V6BlockLength)];
    private readonly Dictionary<Cidr, bool> _flipBits = [];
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

    /// <summary>Keeps the gateways' offsets in all blocks of that size. It has no effect once an address was mapped: pseudonyms must not change.</summary>
    public void LearnBlockSize(Cidr block)
    {
        if (_flipBits.Count == 0)
            _blockLengths.Add((block.IsV6, block.PrefixLength));
    }

    public IpAddress MapAddress(IpAddress address)
    {
        var bits = address.Bits;
        if (s_mapped.Contains(address))
            return IpAddress.V6(s_mapped.Network.Bits | MapAddress(IpAddress.V4((uint)bits)).Bits);
        var isEui64 = ((ulong)bits >> 24 & 0xFFFF) == 0xFFFE;
        if (s_linkLocal.Contains(address) && isEui64)
            return MapMac(MacOf((ulong)bits)).LinkLocal();

        // A solicited-node address ends with 24 bits of a unicast address.
        var hasUnicastBits = s_solicitedNode.Contains(address) && address != s_solicitedNode.Network;
        if (!hasUnicastBits && s_keptRanges.Any(range => range.Contains(address)))
            return address;
        var scrambled = Scramble(address);
        return address.IsV6 ? IpAddress.V6(scrambled) : IpAddress.V4((uint)scrambled);
    }

    /// <summary>The ranges that have exactly the pseudonyms of a range's addresses. Pseudonyms keep prefixes, but not their order.</summary>
    public IEnumerable<AddressRange> MapRange(AddressRange range)
    {
        return Split(new Cidr(range.First, 0)).Select(part => new Cidr(MapAddress(part.Network), part.PrefixLength))
            .Select(part => new AddressRange(part.Network, part.Last)).Order();

        IEnumerable<Cidr> Split(Cidr block)
        {
            if (!range.Overlaps(block))
                return [];
            if (range.Contains(block.Network) && range.Contains(block.Last))
                return [block];
            return [.. Split(new Cidr(block.Network, block.PrefixLength + 1)), .. Split(new Cidr(block.Last, block.PrefixLength + 1))];
        }
    }

    public MacAddress MapMac(MacAddress mac)
    {
        if (mac.Bits >> 24 == SolicitedNodeMacPrefix)
            return new MacAddress(SolicitedNodeMacPrefix << 24 | (ulong)MapAddress(s_solicitedNode.At(mac.Bits & 0xFF_FFFF)).Bits & 0xFF_FFFF);
        return mac.IsMulticast || mac.Bits == 0 || mac.Bits >> 24 == FabricMacPrefix
            ? mac
            : MacAddress.LocallyAdministered(BinaryPrimitives.ReadUInt64BigEndian(Hash("mac", mac.ToString())) & 0xFFFF_FFFF_FFFF);
    }

    /// <summary>Replaces the id of an interned text that retention has dropped.</summary>
    public long MapTextId(long id) => BinaryPrimitives.ReadInt64BigEndian(Hash("text", $"{id}")) & long.MaxValue;

    private static MacAddress MacOf(ulong interfaceId) =>
        new((interfaceId >> 40 ^ 0x02_0000) << 24 | interfaceId & 0xFF_FFFF);

    private static Cidr[] Parse(params string[] ranges) => [.. ranges.Select(range => Cidr.Parse(range))];

    // A hash of the preceding bits decides whether a bit is flipped, so common prefixes stay common.
    private UInt128 Scramble(IpAddress address)
    {
        var bits = address.Bits;
        for (var length = 0; length < address.Width; length++)
        {
            if (IsFlippedAfter(new Cidr(address, length)))
                bits ^= UInt128.One << (address.Width - length - 1);
        }
        return bits;
    }

    private bool IsFlippedAfter(Cidr prefix)
    {
        if (_flipBits.TryGetValue(prefix, out var isFlipped))
            return isFlipped;
        var leadsToRange = s_ranges.Any(range => range.PrefixLength > prefix.PrefixLength && prefix.Contains(range.Network));
        return _flipBits[prefix] = !leadsToRange && !LeadsToGateway(prefix) && (Hash("bit", $"{prefix}")[0] & 1) == 1;
    }

    /// <summary>Whether a prefix within a block has the block's first, second or third address. Commands compute a node's gateways from its block.</summary>
    private bool LeadsToGateway(Cidr prefix) => _blockLengths.Where(block => block.IsV6 == prefix.IsV6 && block.Length <= prefix.PrefixLength)
        .Any(block => prefix.Network.Bits - new Cidr(prefix.Network, block.Length).Network.Bits <= 2);

    private byte[] Hash(string kind, string text) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes($"{kind}\0{text}"));
}
