using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>An address block as the API's objects write it: the address may have bits behind the prefix, which count for nothing.</summary>
internal static class AddressBlock
{
    /// <summary>
    /// Whether the other end is in a block, and in none of its exceptions. A node is there by its own addresses of the packets' family, whatever address
    /// these have. That one counts if the block says nothing of the others, or if an exception is for it alone.
    /// </summary>
    /// <param name="isAllowRule">Whether a NetworkPolicy or TrafficPolicy allows the block. Without exceptions, that opens no node's gateway address.</param>
    public static bool Has(string block, IReadOnlyCollection<string> except, Side side, bool isAllowRule = false)
    {
        var isV6 = side.OtherAddress.AddressFamily == AddressFamily.InterNetworkV6;
        var own = side.NodeAmongPods is { } node && !(isAllowRule && except.Count == 0 && node.Gateway(isV6).Equals(side.OtherAddress))
            ? node.Addresses.Where(a => a.AddressFamily == side.OtherAddress.AddressFamily && Contains(block, a)).ToArray() : [];
        var excepting = except.Where(e => Contains(e, side.OtherAddress)).ToArray();
        return own.Length > 0
            ? !except.Any(e => own.Any(a => Contains(e, a))) && !(excepting.Length > 0 && excepting.All(e => IsOne(e, side.OtherAddress)))
            : Contains(block, side.OtherAddress) && excepting.Length == 0;
    }

    private static bool IsOne(string block, IPAddress address) => block.EndsWith($"/{address.GetAddressBytes().Length * 8}", StringComparison.Ordinal);

    public static bool Contains(string block, IPAddress address)
    {
        var slash = block.IndexOf('/', StringComparison.Ordinal);
        var network = IPAddress.Parse(block[..slash]).GetAddressBytes();
        var prefixLength = int.Parse(block[(slash + 1)..], CultureInfo.InvariantCulture);
        var bytes = address.GetAddressBytes();
        return bytes.Length == network.Length
            && Enumerable.Range(0, prefixLength).All(bit => ((bytes[bit / 8] ^ network[bit / 8]) & 0x80 >> bit % 8) == 0);
    }
}
