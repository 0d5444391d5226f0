using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.DomainNames.Agent;

/// <summary>The flows and meters that bring DNS answers to the agent. docs/ovs-pipeline.md explains them.</summary>
/// <remarks>
/// A held answer goes only to the agent, which delivers it once its addresses are allowed. Other answers go to the pod, with a copy to the agent. The agent
/// also gets copies of denied packets, and resends those that hit a stale cached drop. A pod's TCP segments for a trusted resolver are held too
/// (<see cref="MessageReader.Admit"/>).
/// </remarks>
internal static class DnsFlows
{
    /// <summary>
    /// The hard timeout of the lease flows, which the agent keeps renewing. The bridge diverts answers only while one exists, so after an agent crash
    /// answers are lost for this long. Clients retry in 1 to 5 s.
    /// </summary>
    public const ushort LeaseSeconds = 2;

    /// <summary>The offset between a port's meter ids. The first range holds the bandwidth meters, whose id is the port number.</summary>
    private const uint MeterStride = CoreReservations.LastPortMeter + 1;

    /// <summary>Each port has one meter for answers, and one for denied packets.</summary>
    public const uint FirstMeter = MeterStride, LastMeter = 3 * MeterStride - 1;

    /// <summary>Each port also has a meter for its answers while it is throttled.</summary>
    public const uint FirstThrottleMeter = 4 * MeterStride, LastThrottleMeter = 5 * MeterStride - 1;

    public static FlowMod EndLease { get; } = FlowMod.Delete((byte)DnsLayout.LeaseTable);

    /// <summary>
    /// Renews the lease: two flows for each trusted resolver. Learning the same flow again only resets its age, whereas adding it would make Open vSwitch
    /// revalidate all cached flows.
    /// </summary>
    public static PacketOut RenewLease(IEnumerable<IpAddress> resolvers) => new(new byte[60],
    [
        .. resolvers.Select(resolver => Lease(resolver, resolver.IsV6 ? OxmField.Ipv6Src : OxmField.IpSrc)),
        .. resolvers.Select(resolver => Lease(resolver, resolver.IsV6 ? OxmField.Ipv6Dst : OxmField.IpDst)),
    ]);

    public static IEnumerable<Meter> MetersOf(WatchedPod pod) =>
        pod.HoldsAnswers ? [AnswerMeter(pod), ThrottleMeter(pod), DeniedMeter(pod)] : [AnswerMeter(pod), ThrottleMeter(pod)];

    /// <summary>Whether a flow is a lease or a throttle. These expire by themselves, unlike the flows for resolved addresses.</summary>
    public static bool IsTemporary(Flow flow) =>
        flow.Cookie == DnsLayout.Cookie && (PipelineTable)flow.Table is DnsLayout.LeaseTable or DnsLayout.AnswerTable or DnsLayout.QueryTable;

    /// <summary>The flows that take a pod's answers to the agent through the lower rate limit, in place of its planned ones.</summary>
    public static IEnumerable<Flow> Throttle(WatchedPod pod, TimeSpan duration)
    {
        var (cookie, meter) = (new Cookie(FlowKind.Unplanned, 0), ThrottleMeter(pod).Id);
        return ToAgent(cookie, pod, meter, DnsPriority.DnsAnswer.ThrottledCopy, DnsPriority.DnsAnswer.ThrottledHeld)
            .Append(HoldQueries(cookie, pod, meter, DnsPriority.DnsQuery.ThrottledHeld))
            .Select(flow => flow with { Cookie = DnsLayout.Cookie, HardTimeout = (ushort)duration.TotalSeconds });
    }

    public static IEnumerable<Flow> ForPod(NetworkParameters network, WatchedPod pod, bool hasMeters)
    {
        var cookie = new Cookie(DomainNamesFeature.FlowKind, FlowPlan.OwnerIdOf(Port.Id(pod.Attachment)));
        var toPod = Match.Any.Reg(RegisterLayout.OutPort, pod.Port);
        var replies = toPod.CtState(CtStates.Trk | CtStates.Rpl, CtStates.Rel);
        Match[] answers =
        [
            replies.CtNwProto(PortRange.Udp).CtTpDst(DnsLayout.DnsPort), replies.CtNwProto(PortRange.Tcp).CtTpDst(DnsLayout.DnsPort),
            .. LaterFragments(network, replies.CtNwProto(PortRange.Udp)),
        ];
        var readLease = FlowAction.Resubmit((byte)DnsLayout.LeaseTable);
        foreach (var match in answers)
            yield return Flow(cookie, PipelineTable.Output, DnsPriority.Output.Answer, match, readLease, Goto(DnsLayout.AnswerTable));

        foreach (var match in Queries(FromPod(pod).Reg(DnsLayout.IsResent, 0).EthDst(network.VirtualMac.ToEthAddr())))
            yield return Flow(cookie, PipelineTable.ArpNdResponder, DnsPriority.ArpNdResponder.Query, match, readLease, Goto(DnsLayout.QueryTable));

        var meter = hasMeters ? AnswerMeter(pod).Id : 0;
        yield return HoldQueries(cookie, pod, meter, DnsPriority.DnsQuery.Held);
        yield return Flow(cookie, DnsLayout.QueryTable, DnsPriority.DnsQuery.Pass, FromPod(pod), Goto(PipelineTable.Conntrack));
        foreach (var flow in ToAgent(cookie, pod, meter, DnsPriority.DnsAnswer.Copy, DnsPriority.DnsAnswer.Held))
            yield return flow;
        if (pod.HoldsAnswers && hasMeters)
        {
            yield return Flow(cookie, PolicyLayout.EgressDeniedTable, DnsPriority.EgressDenied.Copy, FromPod(pod).Reg(DnsLayout.IsResent, 0),
                new ControllerAction(ControllerOf(pod), DeniedMeter(pod).Id));
        }
    }

    /// <summary>The flows that all watched pods share: later fragments that are not from a trusted resolver are output directly.</summary>
    public static IEnumerable<Flow> ForBridge(NetworkParameters network) => LaterFragments(network, Match.Any.Reg(DnsLayout.IsHeld, 0)).Select(match => Flow(
        new Cookie(DomainNamesFeature.FlowKind, network.OwnerId), DnsLayout.AnswerTable, DnsPriority.DnsAnswer.Fragment,
            match, FlowAction.Output(RegisterLayout.OutPort)));

    /// <summary>Sends a pod's packet through the pipeline again.</summary>
    public static PacketOut Resend(uint port, ReadOnlyMemory<byte> frame) =>
        new(frame, [FlowAction.Load(DnsLayout.IsResent, 1), FlowAction.Resubmit((byte)PipelineTable.Classifier)]) { InPort = new Ovs.OpenFlow.OfPort(port) };

    /// <summary>The pod's port if this is a meter for answers.</summary>
    public static uint? PortOfAnswerMeter(uint meter) => meter / MeterStride is 1 or FirstThrottleMeter / MeterStride ? meter % MeterStride : null;

    private static ushort ControllerOf(WatchedPod pod) => (ushort)(DnsLayout.ControllerId + pod.Port % DnsLayout.Controllers);

    private static Match FromPod(WatchedPod pod) => Match.Any.InPort(new Ovs.OpenFlow.OfPort(pod.Port));

    private static LearnAction Lease(IpAddress resolver, OxmField address) => new((byte)DnsLayout.LeaseTable,
        LearnedPart.Match(OxmField.EthType, resolver.IsV6 ? 0x86ddu : 0x0800), LearnedPart.Match(address, resolver.Bits), LearnedPart.Load(DnsLayout.IsHeld, 1))
    {
        Priority = DnsPriority.DnsLease.Lease, HardTimeout = LeaseSeconds, Cookie = DnsLayout.Cookie,
    };

    /// <summary>A pod's TCP segments for port 53. A first fragment may be too short to show its port.</summary>
    private static IEnumerable<Match> Queries(Match fromPod) =>
        new[] { fromPod.Tcp(), fromPod.Tcp6() }.SelectMany(tcp => (Match[])[tcp.TpDst(DnsLayout.DnsPort), tcp.IpFrag(IpFragment.First)]);

    private static Flow HoldQueries(Cookie cookie, WatchedPod pod, uint meter, ushort priority) =>
        Flow(cookie, DnsLayout.QueryTable, priority, FromPod(pod).Reg(DnsLayout.IsHeld, 1), new ControllerAction(ControllerOf(pod), meter));

    private static IEnumerable<Flow> ToAgent(Cookie cookie, WatchedPod pod, uint meter, ushort copyPriority, ushort heldPriority)
    {
        var (toPod, toAgent) = (Match.Any.Reg(RegisterLayout.OutPort, pod.Port), new ControllerAction(ControllerOf(pod), meter));
        yield return Flow(cookie, DnsLayout.AnswerTable, copyPriority, toPod,
            FlowAction.Load(DnsLayout.IsHeld, 0), FlowAction.Output(RegisterLayout.OutPort), toAgent);
        foreach (var match in HeldPackets(pod, toPod.Reg(DnsLayout.IsHeld, 1)))
            yield return Flow(cookie, DnsLayout.AnswerTable, heldPriority, match, toAgent);
    }

    /// <summary>
    /// TCP is held for every watched pod, because recorded answers count once a rule is added. The agent must know all bytes that the pod has received.
    /// </summary>
    private static Match[] HeldPackets(WatchedPod pod, Match leased) => pod.HoldsAnswers ? [leased] : [leased.Tcp(), leased.Tcp6()];

    /// <summary>Matches non-first fragments on the userspace datapath. They have no port, so only their source shows that they are DNS.</summary>
    private static IEnumerable<Match> LaterFragments(NetworkParameters network, Match match) =>
        network.IsUserspace ? [match.Ip().IpFrag(IpFragment.Later), match.Ipv6().IpFrag(IpFragment.Later)] : [];

    /// <summary>About 3,000 answers a second.</summary>
    private static Meter AnswerMeter(WatchedPod pod) => new(MeterStride + pod.Port, RateKilobits: 4000, Meter.MaxControllerBurstKilobits);

    /// <summary>About 300 answers a second.</summary>
    private static Meter ThrottleMeter(WatchedPod pod) => new(FirstThrottleMeter + pod.Port, RateKilobits: 400, BurstKilobits: 250);

    /// <summary>About 100 SYN packets a second.</summary>
    private static Meter DeniedMeter(WatchedPod pod) => new(2 * MeterStride + pod.Port, RateKilobits: 64, Meter.MaxControllerBurstKilobits);
}
