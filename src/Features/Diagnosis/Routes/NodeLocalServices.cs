using Fabric.DomainNames;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Recognizes the addresses of services that run on every node, such as NodeLocal DNSCache. They look external, and bypass conntrack.</summary>
internal static class NodeLocalServices
{
    /// <summary>IPv6's link-local addresses are not routed, so a DNS cache takes a unique local one.</summary>
    private static readonly Cidr s_linkLocal = Cidr.Parse("169.254.0.0/16"), s_uniqueLocal = Cidr.Parse("fd00::/8");

    public static bool MayUse(IpAddress address, ushort port) => s_linkLocal.Contains(address) || port == DnsLayout.DnsPort && s_uniqueLocal.Contains(address);
}
