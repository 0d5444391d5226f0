using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.DomainNames.Agent;

/// <summary>The flows and meters that copy the DNS answers of pods without <see cref="DnsFlows"/> to the agent. docs/ovs-pipeline.md explains them.</summary>
/// <remarks>Their number is fixed, so an ADD changes none. The pods are spread over the meters, so that one pod's flood affects few others.</remarks>
internal static class LookupCopyFlows
{
    /// <summary>A power of two.</summary>
    public const int Meters = 16;

    public const uint FirstMeter = DnsFlows.LastMeter + 1, LastMeter = FirstMeter + Meters - 1;

    /// <summary>Each allows about 170 answers a second.</summary>
    public static IReadOnlyList<Meter> AllMeters { get; } =
        [.. Enumerable.Range(0, Meters).Select(index => new Meter(FirstMeter + (uint)index, RateKilobits: 256, Meter.MaxControllerBurstKilobits))];

    public static int MeterIndexOf(uint port) => (int)(port % Meters);

    public static IEnumerable<Flow> For(NetworkParameters network)
    {
        if (network.Gateway is not { } gateway)
            yield break;

        var cookie = new Cookie(DomainNamesFeature.FlowKind, network.OwnerId);
        foreach (var udp in (Match[])[Match.Any.Udp(), Match.Any.Udp6()])
            yield return Answer(udp.TpSrc(DnsLayout.DnsPort).InNetwork(network).CtState(CtStates.Trk | CtStates.Rpl, CtStates.Rel));

        var output = FlowAction.Output(RegisterLayout.OutPort);
        foreach (var port in (uint[])[network.TunnelPort.Value, gateway.Port.Value])
            yield return Flow(cookie, DnsLayout.CopyTable, DnsPriority.DnsCopy.Transit, Match.Any.Reg(RegisterLayout.OutPort, port), output);
        for (uint index = 0; index < Meters; index++)
        {
            yield return Flow(cookie, DnsLayout.CopyTable, DnsPriority.DnsCopy.Copy, Match.Any.Reg(CoreRegisters.OutPort, index, Meters - 1),
                output, new ControllerAction(DnsLayout.CopyControllerId, FirstMeter + index));
        }

        Flow Answer(Match match) => Flow(cookie, PipelineTable.Output, DnsPriority.Output.CopiedAnswer, match, Goto(DnsLayout.CopyTable));
    }
}
