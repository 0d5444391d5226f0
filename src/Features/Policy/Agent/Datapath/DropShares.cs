using Fabric.Datapath.Pipeline;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>Gives each selected pod its own share of the copies of dropped packets, so that one pod's flood does not hide the others' denials.</summary>
/// <remarks>A drop flow looks the packet up here before it copies it. The drop flows name no meter, because deleting a meter deletes its flows.</remarks>
internal static class DropShares
{
    /// <summary>A pod's meter is the first plus its port.</summary>
    public const uint FirstMeter = 5 * (CoreReservations.LastPortMeter + 1), LastMeter = FirstMeter + CoreReservations.LastPortMeter;

    /// <summary>About 800 SYN packets a second, half of <see cref="PolicyFlows.RecordMeter"/>.</summary>
    public static Meter MeterOf(uint port) => new(FirstMeter + port, RateKilobits: 512, Meter.MaxControllerBurstKilobits);

    /// <summary>A packet counts for its sender, or if that has no share, for its receiver.</summary>
    public static PolicyFlowPart[] ForPod(uint port, IpAddress address)
    {
        return
        [
            Part(PolicyPriority.DropShare.Sender, Match.Any.InPort(new Ovs.OpenFlow.OfPort(port))),
            Part(PolicyPriority.DropShare.Receiver, Match.Any.Reg(RegisterLayout.OutPort, port)),
        ];

        PolicyFlowPart Part(ushort priority, Match match) => new(PolicyOwner.Of(new Cidr(address, address.Width)),
            new FlowKey((byte)PolicyLayout.DropShareTable, priority, match), 0, [FlowAction.Meter(MeterOf(port).Id)]);
    }
}
