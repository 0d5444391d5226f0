using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;
using FsCheck.Fluent;
using static Fabric.Entities.Bridge;

namespace Fabric.Node.Tests;

public sealed class BridgeTests
{
    private const int Usable = FirstBfdOfPort - FirstPodOfPort;

    private readonly EntitySpec<Bridge.State> _bridge = new(new Bridge());

    [Fact]
    public void It_is_configured_once_and_again_when_something_differs()
    {
        Assert.Equal([Configured(1450)], _bridge.Events(new Command.Configure(Configured(1450))));
        // Equal in content, not the same arrays.
        Assert.Empty(_bridge.Events(new Command.Configure(Configured(1450))));
        Assert.Single(_bridge.Events(new Command.Configure(Configured(1400))));
        _bridge.StateSurvivesItsSnapshot();
    }

    [Fact]
    public void Node_addresses_are_set_separately_and_survive_reconfiguration()
    {
        Assert.Empty(_bridge.Events(new Command.SetNodeAddresses([IpAddress.Parse("192.0.2.9")])));
        _bridge.Given(Configured(1450));
        var with = Configured(1450) with { NodeAddresses = [IpAddress.Parse("192.0.2.9")] };
        Assert.Equal([with], _bridge.Events(new Command.SetNodeAddresses([IpAddress.Parse("192.0.2.9")])));
        Assert.Empty(_bridge.Events(new Command.SetNodeAddresses([IpAddress.Parse("192.0.2.9")])));
        Assert.Empty(_bridge.Events(new Command.Configure(Configured(1450))));
        Assert.Equal([with with { MtuBytes = 1400 }], _bridge.Events(new Command.Configure(Configured(1400))));
        _bridge.StateSurvivesItsSnapshot();
        Assert.Equal([Configured(1400)], _bridge.Events(new Command.SetNodeAddresses([])));
    }

    [Fact]
    public void Port_numbers_start_above_the_bridges_own_and_are_given_next_fit()
    {
        Assert.Equal((64, 65), (Take("a"), Take("b")));
        Free("a");
        Assert.Equal(66, Take("c"));
        Assert.Equal(65, Take("b"));
    }

    [Fact]
    public void A_repeated_allocation_or_release_changes_nothing()
    {
        Take("a");
        Assert.Empty(_bridge.Events(new Command.AllocateOfPort(Attachment("a"))));
        Free("a");
        Assert.Empty(_bridge.Events(new Command.ReleaseOfPort(Attachment("a"))));
    }

    [Fact]
    public void Allocation_wraps_around_to_the_first_free_port_number()
    {
        _bridge.Given(new BridgeEvent.OfPortTaken(Attachment("low"), new OfPort(64), false),
            new BridgeEvent.OfPortTaken(Attachment("high"), new OfPort(FirstBfdOfPort - 1), false));
        Assert.Equal(65, Take("next"));
    }

    [Fact]
    public void A_pod_keeps_a_BFD_range_port_number_from_an_older_agent_but_new_pods_get_none()
    {
        _bridge.Given(new BridgeEvent.OfPortTaken(Attachment("older"), new OfPort(OfPort.Max), false));
        Assert.Equal(OfPort.Max, Take("older"));
        Assert.InRange(Take("next"), FirstPodOfPort, FirstBfdOfPort - 1);
    }

    [Fact]
    public void Exhausted_port_numbers_fail_until_the_longest_quarantined_one_can_be_reused()
    {
        for (var i = 0; i < Usable; i++)
            _bridge.Given(new BridgeEvent.OfPortTaken(Attachment($"p{i}"), new OfPort((ushort)(FirstPodOfPort + i)), false));
        Assert.Equal("ofports-exhausted", _bridge.Refusal(new Command.AllocateOfPort(Attachment("one-more"))));
        Free("p5");
        _bridge.After(TimeSpan.FromSeconds(1));
        Free("p3");
        Assert.Equal([new BridgeEvent.OfPortTaken(Attachment("one-more"), new OfPort(FirstPodOfPort + 5), WasQuarantined: true)],
            _bridge.Events(new Command.AllocateOfPort(Attachment("one-more"))));
    }

    [Fact]
    public void Random_commands_never_give_a_number_twice() => Prop.ForAll(
        ArbMap.Default.ArbFor<(byte Holder, bool Takes, byte Wait)[]>(), steps =>
        {
            var bridge = new EntitySpec<Bridge.State>(new Bridge());
            foreach (var (holder, takes, wait) in steps)
            {
                bridge.After(TimeSpan.FromSeconds(wait % 40));
                var attachment = Attachment($"h{holder % 8}");
                Command command = takes ? new Command.AllocateOfPort(attachment) : new Command.ReleaseOfPort(attachment);
                var reply = Assert.IsType<Decision.Accepted>(bridge.When(command)).Reply;
                var repeated = Assert.IsType<Decision.Accepted>(bridge.When(command));
                Assert.Empty(repeated.Events);
                Assert.Equal(reply, repeated.Reply);
                var allocator = bridge.State.Allocator;
                Assert.Equal(allocator.Allocations.Count, allocator.Allocations.Values.Distinct().Count());
                Assert.Equal(allocator.Allocations.OrderBy(h => h.Value).Select(h => h.Key), allocator.Owners.Values);
            }
            bridge.StateSurvivesItsSnapshot();
        }).CheckSeeded();

    private static BridgeEvent.BridgeConfigured Configured(int mtuBytes) => new("br-fabric", "netdev", 1,
        new InterfaceName("fabric-gw0"), default, new OfPort(2), new InterfaceName("fabric-tun0"), new OfPort(1), OverlayKind.Vxlan, 4789,
        new Vni(1), mtuBytes, 65000, [Cidr.Parse("10.244.0.0/16")], [Cidr.Parse("10.244.3.0/24")], [IpAddress.Parse("192.0.2.10")]);

    private int Take(string holder) => _bridge.Reply<Reply.OfPortGranted>(new Command.AllocateOfPort(Attachment(holder))).OfPort.Value;

    private void Free(string holder) => Assert.Single(_bridge.Events(new Command.ReleaseOfPort(Attachment(holder))));

    private static AttachmentId Attachment(string container) => new(new ContainerId(container), new InterfaceName("eth0"));
}
