using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

public sealed class NodeOriginsTests
{
    private static readonly NodeName Node = new("node-a");

    [Fact]
    public void Membership_events_refer_to_the_Node_object_and_mesh_events_to_the_membership_event() => SimulatedLoop.Run(async time =>
    {
        var store = new MemoryClusterStore();
        var entities = ClusterActors.Start(store, time, "node-a");
        var mesh = entities.Mesh(VtepMesh.Id("test"));
        var vtep = IpAddress.Parse("192.0.2.1");
        var lease = new NodeLeaseRecord(Node, "uid-a", 1, [vtep], [vtep], "1.0.0", ClusterEvents.Catalog.Level, NodeLeaseState.Up, "object-a");

        await AskAsync(entities.Membership, new Membership.Command.Observe([new LeaseObservation(lease, LeaseLiveness.Live)]));
        await AskAsync(mesh, new VtepMesh.Command.Open("test", new Vni(1), OverlayKind.Vxlan, 4789));
        await AskAsync(mesh, new VtepMesh.Command.Sync(
            [new MeshMember(Node, "uid-a", MemberState.Up, "", [vtep], [Cidr.Parse("10.244.0.0/24")])], 1));

        var became = await ReadAsync(store, Membership.Id("test"));
        var joined = (await ReadAsync(store, VtepMesh.Id("test")))[^1];
        Assert.All(became.Where(e => e.Manifest.StartsWith("member-", StringComparison.Ordinal)),
            e => Assert.Equal(new ObjectRef("Node", "", "node-a", "object-a", ""), e.ObjectRef));
        Assert.Equal(new Causation(Membership.Id("test"), became[^1].SequenceNr), joined.Causation);
    });

    private static async Task AskAsync(ClusterEntity entity, ICommand command) =>
        Assert.IsType<AskResult.Replied>(await entity.AskAsync(command, default));

    private static async Task<List<EventEnvelope>> ReadAsync(MemoryClusterStore store, PersistenceId stream)
    {
        var events = new List<EventEnvelope>();
        await foreach (var e in store.ReadAsync(stream, 1, default))
            events.Add(e);
        return events;
    }
}
