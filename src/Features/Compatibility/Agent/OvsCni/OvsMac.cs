using System.Security.Cryptography;
using System.Text;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>The MAC that ovs-cni derives from a pod's first address, so that an address has the same MAC in any pod.</summary>
internal static class OvsMac
{
    /// <summary><c>0a:58</c> and the four bytes of an IPv4 address, or the first four of the SHA-256 of an IPv6 address's text.</summary>
    public static MacAddress Of(IpAddress address)
    {
        var bytes = address.IsV6 ? SHA256.HashData(Encoding.UTF8.GetBytes(address.ToString()))[..4] : address.ToIPAddress().GetAddressBytes();
        return MacAddress.Parse($"0a:58:{bytes[0]:x2}:{bytes[1]:x2}:{bytes[2]:x2}:{bytes[3]:x2}");
    }
}
