using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Services.Agent;

/// <summary>The flows of a frontend (a Service port in one IP family) with <c>sessionAffinity: ClientIP</c>.</summary>
/// <remarks>
/// A client's first connections may be translated concurrently, before its endpoint is learned. They agree because the group hashes only the client's address
/// and a seed. The seed expires before the affinity can, so the next choice is independent. Its successor is the source port of an earlier connection.
/// </remarks>
internal static class AffinityFlows
{
    /// <summary>Concurrent first connections can disagree only at the moment at which a seed expires, so a seed should last long.</summary>
    private const int MaxSeedSeconds = 60;

    /// <summary>The actions that let the group choose again, without replacing the seed of other clients.</summary>
    public static FlowAction[] ChooseAgain { get; } =
    [
        FlowAction.Load(ServiceLayout.AffinityEndpoint, 1u << ServiceLayout.IsCurrentSeed.Offset), FlowAction.Resubmit((byte)ServiceLayout.LoadBalanceTable),
    ];

    public static IEnumerable<Flow> For(ServiceFrontend frontend, TrafficPolicy policy, Cookie cookie)
    {
        var group = ServiceGroups.IdOf(frontend, policy);
        var toGroup = Family(frontend.IsV6).Reg(RegisterLayout.SelectGroup, group);
        var withoutAffinity = toGroup.NwProto(frontend.Protocol);
        var (learnNextSeed, learnEndpoint) = (LearnNextSeed(frontend, cookie), LearnEndpoint(frontend, cookie));
        return
        [
            // In this order, no other packet can see the next seed before the current one hides it.
            Flow(cookie, ServiceLayout.LoadBalanceTable, ServicePriority.ServiceLoadBalance.Choose, withoutAffinity.Reg(ServiceLayout.IsCurrentSeed, 0),
                LearnCurrentSeed(frontend, cookie), learnNextSeed, FlowAction.Group(group)),
            Flow(cookie, ServiceLayout.LoadBalanceTable, ServicePriority.ServiceLoadBalance.Choose, withoutAffinity.Reg(ServiceLayout.IsCurrentSeed, 1),
                FlowAction.Load(ServiceLayout.IsCurrentSeed, 0), learnNextSeed, FlowAction.Group(group)),
            .. ServiceGroups.NumberEndpoints([.. frontend.EndpointsFor(policy)]).Select(e => Flow(
                cookie, ServiceLayout.EndpointDnatTable, ServicePriority.EndpointDnat.Endpoint, toGroup.Reg(ServiceLayout.AffinityEndpoint, e.Number),
                learnEndpoint, ServiceGroups.DnatTo(e.Endpoint))),
        ];
    }

    /// <summary>Learns the flow that sends the client's next connections to the same endpoint. Each of them resets its idle timer.</summary>
    private static LearnAction LearnEndpoint(ServiceFrontend frontend, Cookie cookie) => new((byte)ServiceLayout.AffinityTable,
        LearnedPart.Match(OxmField.EthType, frontend.IsV6 ? 0x86ddu : 0x0800u),
        LearnedPart.Match(RegisterLayout.SelectGroup),
        LearnedPart.Match(frontend.IsV6 ? OxmField.Ipv6Src : OxmField.IpSrc),
        LearnedPart.Load(ServiceLayout.AffinityEndpoint, ServiceLayout.AffinityEndpoint))
    {
        Priority = ServicePriority.ServiceAffinity.Learned, Cookie = cookie.Value, IdleTimeout = (ushort)Math.Min(frontend.AffinitySeconds, ushort.MaxValue),
    };

    private static LearnAction LearnCurrentSeed(ServiceFrontend frontend, Cookie cookie) => new((byte)ServiceLayout.AffinityTable,
        LearnedPart.Match(RegisterLayout.SelectGroup),
        LearnedPart.Load(ServiceLayout.AffinitySeed, ServiceLayout.AffinitySeed),
        LearnedPart.Load(ServiceLayout.IsCurrentSeed, 1))
    {
        Priority = ServicePriority.ServiceAffinity.CurrentSeed, Cookie = cookie.Value, HardTimeout = (ushort)Math.Min(frontend.AffinitySeconds, MaxSeedSeconds),
    };

    /// <remarks>Reading the port also keeps the datapath from reusing this choice for the client's later connections.</remarks>
    private static LearnAction LearnNextSeed(ServiceFrontend frontend, Cookie cookie) => new((byte)ServiceLayout.AffinityTable,
        LearnedPart.Match(RegisterLayout.SelectGroup),
        LearnedPart.Load(ServiceLayout.AffinitySeed, frontend.Protocol switch
        {
            PortRange.Tcp => OxmField.TcpSrc,
            PortRange.Udp => OxmField.UdpSrc,
            _ => OxmField.SctpSrc,
        }))
    {
        Priority = ServicePriority.ServiceAffinity.NextSeed, Cookie = cookie.Value, IdleTimeout = ushort.MaxValue,
    };
}
