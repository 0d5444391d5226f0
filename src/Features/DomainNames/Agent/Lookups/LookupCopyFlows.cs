using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.DomainNames.Agent;

/// <summary>The flows and meters that copy the DNS answers of pods without <see cref="DnsFlows"/> to the agent. docs/ovs-pipeline.md explains them.</summary>
/// <remarks>Each pod has its own meter, so a flood costs only its own copies.</remarks>
internal static class LookupCopyFlows
{
    /// <summary>A pod's meter is the first plus its port.</summary>
    public const uint FirstMeter = DnsFlows.LastMeter + 1, LastMeter = FirstMeter + CoreReservations.LastPortMeter;

    /// <summary>About 170 answers a second. One pod's burst fits into the queue that all copies share.</summary>
    public static Meter MeterOf(uint port) => new(FirstMeter + port, RateKilobits: 256, BurstKilobits: 200);

    public static IEnumerable<Flow> ForBridge(NetworkParameters network)
    {
        if (network.Gateway is null)
            yield break;

        var cookie = new Cookie(DomainNamesFeature.FlowKind, network.OwnerId);
        foreach (var udp in (Match[])[Match.Any.Udp(), Match.Any.Udp6()])
            yield return Answer(udp.TpSrc(DnsLayout.DnsPort).InNetwork(network).CtState(CtStates.Trk | CtStates.Rpl, CtStates.Rel));
        yield return Flow(cookie, DnsLayout.CopyTable, DnsPriority.DnsCopy.Transit, Match.Any, FlowAction.Output(RegisterLayout.OutPort));

        Flow Answer(Match match) => Flow(cookie, PipelineTable.Output, DnsPriority.Output.CopiedAnswer, match, Goto(DnsLayout.CopyTable));
    }

    /// <summary>It has the cookie of the port's other flows, by which CHECK reads them.</summary>
    public static Flow ForPod(uint port, ulong ownerId) =>
        Flow(new Cookie(FlowKind.Pod, ownerId), DnsLayout.CopyTable, DnsPriority.DnsCopy.Copy, Match.Any.Reg(RegisterLayout.OutPort, port),
            FlowAction.Output(RegisterLayout.OutPort), new ControllerAction(DnsLayout.CopyControllerId, MeterOf(port).Id));
}
