using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests.Reconcile;

[Trait("Feature", "services")]
public sealed class AffinityTimeoutsTests
{
    private readonly AffinityTimeouts _kept = new();

    [Fact]
    public void An_expired_flow_comes_back_once_for_the_rest_of_a_long_timeout()
    {
        var (services, learned) = (ServicesWith(86_400), Learned(65_535));
        Assert.Empty(_kept.Reconcile([learned], services));

        var back = Assert.Single(_kept.Reconcile([], services));
        Assert.Equal(learned with { IdleTimeout = 86_400 - 65_535 }, back);

        Assert.Empty(_kept.Reconcile([back], services));
        Assert.Empty(_kept.Reconcile([], services));
    }

    [Theory]
    [InlineData(65_535)]
    [InlineData(10_800)]
    public void A_flow_that_can_count_to_the_timeout_does_not_come_back(int seconds)
    {
        Assert.Empty(_kept.Reconcile([Learned((ushort)seconds)], ServicesWith(seconds)));
        Assert.Empty(_kept.Reconcile([], ServicesWith(seconds)));
    }

    [Theory]
    [InlineData(10_800, 10, 10)]
    [InlineData(10, 10_800, 10_800)]
    [InlineData(10, 86_400, 65_535)]
    [InlineData(65_535, 10, 10)]
    public void A_changed_timeout_reaches_known_clients(ushort before, int seconds, ushort after)
    {
        Assert.Equal(Learned(after), Assert.Single(_kept.Reconcile([Learned(before)], ServicesWith(seconds))));
        Assert.Empty(_kept.Reconcile([Learned(after)], ServicesWith(seconds)));
    }

    [Fact]
    public void A_seed_does_not_outlive_a_shortened_timeout()
    {
        var current = Flow.Parse("cookie=0xf400000000000005, table=60, hard_timeout=60, priority=60,reg8=0x6 actions=set_field:0x10007/0x1ffff->reg9");
        var next = Flow.Parse("cookie=0xf400000000000005, table=60, idle_timeout=65535, priority=50,reg8=0x6 actions=set_field:0x8/0xffff->reg9");
        Assert.Empty(_kept.Reconcile([current, next], ServicesWith(10_800)));

        Assert.Equal(current with { HardTimeout = 3 }, Assert.Single(_kept.Reconcile([current, next], ServicesWith(3))));
    }

    [Fact]
    public void A_client_of_a_Service_that_is_gone_keeps_nothing()
    {
        Assert.Empty(_kept.Reconcile([Learned(65_535)], ServicesWith(86_400)));
        Assert.Empty(_kept.Reconcile([], ServiceState.Empty));
    }

    // The group has only the node's own endpoints, which is one more bit.
    private static Flow Learned(ushort idle) => Flow.Parse(
        $"cookie=0xf400000000000005, table=60, idle_timeout={idle}, priority=100,ip,reg8=0x100006,nw_src=10.244.1.11 actions=set_field:0x9185d147->reg9");

    private static ServiceState ServicesWith(int affinity) => ServiceState.Empty.Apply(1, new ServicesChanged("test",
        [new ServiceFrontend(6, "shop", "web", "", PortRange.Tcp, 80, [new(IpAddress.Parse("10.96.0.6"))], 0, []) { AffinitySeconds = affinity }], [], []));
}
