using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames;

/// <summary>The tables, register bits and meters that DNS-based policy rules use in the OpenFlow pipeline (docs/ovs-pipeline.md).</summary>
public sealed class DnsLayout : IFeatureTables
{
    /// <summary>Sends a pod's TCP segment for a trusted resolver only to the agent while the lease is valid.</summary>
    public const PipelineTable QueryTable = (PipelineTable)35;

    /// <summary>Holds the lease, which shows that the agent is alive: for each trusted resolver, two flows that expire unless they are renewed.</summary>
    public const PipelineTable LeaseTable = (PipelineTable)151;

    /// <summary>Sends a DNS answer only to the agent while the lease is valid, and otherwise to both the pod and the agent.</summary>
    public const PipelineTable AnswerTable = (PipelineTable)152;

    /// <summary>Delivers the DNS answers of all other pods, and copies them to the agent, which records failed lookups.</summary>
    public const PipelineTable CopyTable = (PipelineTable)153;

    public const ushort DnsPort = 53;

    /// <summary>The controller id of the agent's first OpenFlow connection for DNS. DNS packets share no queue with the copies of dropped packets.</summary>
    public const ushort ControllerId = 53;

    /// <summary>The number of those connections. Open vSwitch has a short queue for each, so the pods are spread over several.</summary>
    public const int Controllers = 8;

    /// <summary>The controller id of the connection for <see cref="CopyTable"/>.</summary>
    public const ushort CopyControllerId = ControllerId + Controllers;

    /// <summary>reg0[18]: the lease is valid, so the packet passes through the agent.</summary>
    public static Subfield IsHeld { get; } = OxmField.Registers[0][18, 18];

    /// <summary>
    /// reg0[19]: the agent has re-injected a pod's packet: one that it has held, or one that a stale datapath flow dropped although its target is allowed.
    /// Registers are part of the recirculation state, so this bit keeps the packet from matching that stale flow.
    /// </summary>
    public static Subfield IsResent { get; } = OxmField.Registers[0][19, 19];

    /// <summary>The cookie of the flows for leases, throttles and resolved addresses. None of them is journalled.</summary>
    public static ulong Cookie { get; } = new Cookie(FlowKind.Unplanned, (ulong)CookieCause.Of(new PersistenceId(DnsEvents.Kind, "all")).Id).Value;

    public IEnumerable<FeatureTable> Tables =>
        [new(QueryTable, "DnsQuery"), new(LeaseTable, "DnsLease"), new(AnswerTable, "DnsAnswer"), new(CopyTable, "DnsCopy")];
}
