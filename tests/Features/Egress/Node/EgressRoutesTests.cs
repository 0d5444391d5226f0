using Fabric.Egress.Agent;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;
using static Fabric.Node.Tests.SeveralInterfacesTests;

namespace Fabric.Node.Tests.Egress;

/// <summary>Egress IPs in the real kernel, on a machine that has a second interface.</summary>
[Trait("Feature", "egress")]
public sealed class EgressRoutesTests
{
    [SkippableTheory]
    [InlineData("198.51.100.50", "192.0.2.50", "192.0.2.2", "198.51.100.2", "203.0.113.7", "main")]
    [InlineData("198.51.100.50", "192.0.2.50", "192.0.2.2", "198.51.100.2", "203.0.113.7", "100")]
    [InlineData("2001:db8:5::50", "2001:db8:2::50", "2001:db8:2::2", "2001:db8:5::2", "2001:db8:f::7", "main")]
    public Task An_egress_IP_leaves_by_the_interface_that_holds_it(
        string address, string usual, string firstRouter, string secondRouter, string far, string table) => RunAsync(async (bench, _) =>
    {
        bench.Machine.Ip("route", "add", "default", "via", firstRouter, "metric", "100");
        bench.Machine.Ip("route", "add", "default", "via", secondRouter, "metric", "200", "table", table);
        await bench.NewAddresses().ConfigureAsync([new(IpAddress.Parse(address)), new(IpAddress.Parse(usual))], TimeSpan.FromHours(1), default);
        NodeEgress[] egress = [new(1, IpAddress.Parse(address).ToIPAddress()), new(2, IpAddress.Parse(usual).ToIPAddress())];
        using var host = bench.Run(RouteNetlink.Open);

        Assert.Single(EgressRoutes.Reconcile(host, egress));

        Assert.Empty(EgressRoutes.Reconcile(host, egress));
        Assert.Contains($"via {secondRouter} dev {Second}", RouteOf(egress[0]), StringComparison.Ordinal);
        Assert.Contains($"via {firstRouter}", RouteOf(egress[1]), StringComparison.Ordinal);
        var own = Assert.Single(host.ListOwnRules(rule => rule.Mark != 0));
        Assert.Equal(RoutingRule.KernelProtocol, own.Protocol);
        host.DeleteRule(own);
        host.AddRule(own with { Protocol = 0 });
        EgressRoutes.Reconcile(host, egress);
        Assert.Equal([own], host.ListOwnRules(rule => rule.Mark != 0));
        Assert.Single(EgressRoutes.Reconcile(host, []));
        Assert.Empty(host.ListOwnRules(rule => rule.Mark != 0));
        Assert.Empty(host.ListRoutes(own.Family, own.Table));

        string RouteOf(NodeEgress one) => bench.Machine.Ip("route", "get", far, "mark", $"{one.Mark}");
    });
}
