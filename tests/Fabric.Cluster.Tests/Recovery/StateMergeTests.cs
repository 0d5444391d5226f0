using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

public sealed class StateMergeTests
{
    private static readonly NetworkName Blue = new("blue");
    private static readonly NodeName A = new("a"), B = new("b");

    [Fact]
    public void An_overlay_that_was_changed_since_the_loss_stays_but_a_new_leaders_default_does_not()
    {
        var mesh = new VtepMesh();
        var vxlan = Fold(mesh, new MeshEvent.MeshOpened("default", new Vni(1), OverlayKind.Vxlan, 4789));
        var geneve = Fold(mesh, new MeshEvent.MeshOpened("default", new Vni(1), OverlayKind.Geneve, 6081));
        Assert.Equal(geneve.Opened, mesh.Merge(new(Base: vxlan, Replica: vxlan, Stored: geneve, IsBaseAncestor: true)).Opened);
        Assert.Equal(geneve.Opened, mesh.Merge(new(mesh.Initial, Replica: geneve, Stored: vxlan, IsBaseAncestor: true)).Opened);
    }

    [Fact]
    public void A_networks_block_stays_with_its_first_owner_and_the_conflict_names_both()
    {
        var networks = new VirtualNetworks();
        var backup = Fold(networks, new VirtualNetworkEvent.NetworkCreated(
            Blue, new Vni(4096), IsVniChosen: false, [new NetworkSubnet(Cidr.Parse("fd09::/64"), IpAddress.Parse("fd09::1"), [], 120)]));
        var merge = new StateMerge<VirtualNetworks.State>(backup, TakenBy(A), TakenBy(B), IsBaseAncestor: true);

        Assert.Equal(A, Assert.Single(networks.Merge(merge).Networks[Blue].Nodes()));
        Assert.Equal("fd09::/120 of network blue was assigned to node a and to node b; a keeps it: recreate the network's pods on b",
            Assert.Single(merge.Conflicts));

        VirtualNetworks.State TakenBy(NodeName node) =>
            networks.Evolve(backup, new VirtualNetworkEvent.BlocksAllocated(Blue, node, $"uid-{node}", [Cidr.Parse("fd09::/120")]));
    }

    [Fact]
    public void A_member_is_not_removed_because_a_restore_has_lost_its_node_object()
    {
        var members = new Membership();
        var backup = Fold(members, Joining(A));
        var merged = members.Merge(new(backup, members.Evolve(backup, Joining(B)), backup, IsBaseAncestor: true));

        var decision = members.Decide(merged, new Membership.Command.RemoveDeleted(["object-a", "object-b"], "deleted"), default);

        Assert.Equal(A, Assert.IsType<MembershipEvent.MemberRemoved>(Assert.Single(Assert.IsType<Decision.Accepted>(decision).Events)).Node);

        static MembershipEvent.MemberJoining Joining(NodeName node) => new(node, $"uid-{node}", 1, [], [], "1.0.0", 1, default, $"object-{node}");
    }

    private static TState Fold<TState>(IEntity<TState> entity, IEvent e)
        where TState : class => entity.Evolve(entity.Initial, e);
}
