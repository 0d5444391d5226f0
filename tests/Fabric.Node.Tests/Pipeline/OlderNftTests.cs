using System.Net;
using Fabric.Linux.Nftables;
using Fabric.VirtualIps.Agent;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>
/// The image's libnftables is often newer than the nft of the node and of kube-proxy. These declarations make the older one crash: see
/// <see cref="Nftables"/>.
/// </summary>
public sealed class OlderNftTests
{
    [Fact]
    public void The_nodes_table_can_be_listed_by_an_older_nft() => AssertCompatible(NodeRuleset.Render(new NodeRulesetSpec
    {
        GatewayDevice = "fabt-gw",
        ClusterCidrs = [IPNetwork.Parse("10.128.0.0/9"), IPNetwork.Parse("fd00:10::/48")],
        OthersNetworks = [IPNetwork.Parse("10.42.0.0/16")],
        ServiceCidrs = [IPNetwork.Parse("10.96.0.0/12")],
        Services = new NodeServices { Masqueraded = [IPAddress.Parse("10.96.0.1")], HasLocalhostPorts = true },
        EgressMac = "0a:00:00:00:10:00",
        Egress = [new NodeEgress(1, IPAddress.Parse("192.0.2.7"))],
    }));

    [Fact]
    public void The_table_of_virtual_IPs_can_be_listed_by_an_older_nft() => AssertCompatible(VirtualIpFirewall.Render([("held4", "192.0.2.7")]));

    private static void AssertCompatible(string table)
    {
        Assert.Contains("typeof ip daddr", table, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"(?m)^\s*type \w+\s*(;|:|$)", table);
        Assert.DoesNotMatch(@"\bv?map \{", table);
    }
}
