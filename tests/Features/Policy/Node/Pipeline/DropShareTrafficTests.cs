using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Fabric.Datapath.Reconcile;
using Fabric.Lab;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Pipeline;

[Trait("Feature", "policies")]
public sealed class DropShareTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>
{
    [SkippableFact]
    public async Task A_pods_denied_packets_use_up_only_its_own_share_of_the_copies()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        var node = new PolicyNode(lab, new FlowPlan([new PolicyFlowSource(DropCopies.All)]) { HasMeters = true });
        var (copies, share) = (new ConcurrentQueue<PacketIn>(), DropShares.MeterOf(11));
        await using var connection = await lab.Node1.ConnectAsync();
        // Without a refill, the result does not depend on how fast the packets come.
        await connection.SetMeterAsync(share with { RateKilobits = 1, BurstKilobits = 100 });
        await connection.SetMeterAsync(PolicyFlows.RecordMeter with { RateKilobits = 1 });
        await connection.ReceivePacketsAsync(copies.Enqueue);
        await node.ApplyAsync(PolicyNode.Isolated());
        Assert.Equal([PolicyFlows.RecordMeter, share], node.Plan.Sources.Single().MetersOf(node.State));
        var planned = node.Plan.Compute(node.State).Where(owned => owned.Key.Kind == PolicyOwner.Kind).SelectMany(owned => owned.Value);
        Assert.Empty(planned.Select(flow => flow.Flow).Except(await connection.DumpFlowsAsync()));
        lab.PurgeDatapaths();

        using var socket = LabTraffic.Open(lab.Pod1B.Namespace, AddressFamily.InterNetwork, SocketType.Dgram);
        var lost = new LostDropCopies();
        await LabWait.UntilAsync(async () =>
        {
            for (var i = 0; i < 50; i++)
                socket.SendTo(new byte[1000], new IPEndPoint(IPAddress.Parse(lab.Pod1A.V4), 7070));
            return lost.Update(await connection.DumpMeterStatisticsAsync(null)) > 200;
        }, "the flood exceeds the node's whole burst");

        Assert.Equal(0ul, (await connection.DumpMeterStatisticsAsync(null)).Single(meter => meter.Id == Meter.Controller).Dropped);
        await LabWait.UntilAsync(() => Task.FromResult(copies.Any(copy => DroppedPacket.Of(copy)?.Connection.Port == 7070)), "a copy arrives");

        // The pod stays isolated without its meter, and the losses stay counted.
        await connection.DeleteMeterAsync(share.Id);
        Assert.True(lost.Update(await connection.DumpMeterStatisticsAsync(null)) > 200);
        Assert.False(lab.Pod1B.Namespace.Pings(lab.Pod1A.V4));
    }
}
