using Fabric.Actors;
using Fabric.Compatibility.Agent;
using Fabric.Entities;
using Fabric.Messages;
using static Fabric.Entities.Port;

namespace Fabric.Node.Tests.OvsCni;

[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class UserPortTests
{
    private static readonly AttachmentId s_attachment = AttachmentId.Parse("c0ffee/eth0");
    private static readonly PortEvent.AttachmentRequested s_wanted = new(s_attachment, new NetworkName("fabric"), "digest",
        new SandboxRef("/run/netns/a", 4, 77), new InterfaceName("fab0"), default, 1450, null, Bridge.Id("br-fabric"), [], [], null, [], [], 0, "boot");

    private readonly EntitySpec<PortState> _port = new(new Port());

    [Fact]
    public void A_port_on_a_user_s_bridge_needs_neither_pool_nor_number_and_learns_of_leases_and_mirrors()
    {
        var place = new UserBridgePort("", "br1", false, "access", 100, [], null, "", null, "", 3000);
        _port.When(new Command.Attach(s_wanted with { Virtual = UserBridgePort.PlaceholderNetwork, UserBridge = place }));
        Assert.Equal(PortStage.Plumbing, _port.State.Stage);
        Assert.Contains(new Effect.CallDriver(new DriverCall.JoinBridge(s_attachment, 1)), _port.Effects);
        Assert.DoesNotContain(_port.Effects, e => e is Effect.Ask);
        _port.When(new Command.Plumbed(new PortEvent.AttachmentReady(1, 7, default, 2, default, UserBridgePort.NoOfPort, "uuid")));

        _port.When(new RecordLease(1, new DeferredIpamLease([AddressPrefix.Parse("192.0.2.7/24")], [], new DelegatedIpamResult([null], CniDns.Empty))));
        var mirror = new PortMirrorRole("m", Ingress: true, Egress: false, Output: false);
        Assert.Single(_port.Events(new SetMirrors(1, [mirror])));
        Assert.Empty(_port.Events(new SetMirrors(1, [mirror])));

        Assert.Equal(["192.0.2.7/24"], _port.State.Addresses.Select(a => a.ToString()));
        Assert.Equal([mirror], _port.State.Request!.UserBridge!.Mirrors!.Value.AsEnumerable());
        Assert.Equal(PortStage.Ready, _port.State.Stage);
        _port.When(new Command.Detach(s_attachment, "DEL"));
        Assert.Contains(new Effect.CallDriver(new DriverCall.LeaveBridge(s_attachment, 2)), _port.Effects);
        Assert.IsType<Decision.Rejected>(_port.When(new SetMirrors(1, [])));
    }
}
