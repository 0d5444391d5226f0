using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Explains virtual IPs in <c>fabric trace</c> and <c>fabric why</c>.</summary>
internal sealed class VirtualIpHistory : ITraceStep, IAddressSource, IStateLoader
{
    public async Task<IStateSlice> LoadAsync(NodeHistory history, Moment moment, CancellationToken cancellationToken) =>
        new PastAssignments((await PastStreams.ReadAsync(history.Journal, VirtualIpStreams.AddressAssignments, moment.Ordering, cancellationToken))?.State);

    public async Task<IEnumerable<AddressFinding>> ExplainAsync(NodeHistory history, IpAddress address, PastState past, CancellationToken cancellationToken) =>
        await new VirtualIpCauses(history).ExplainAsync(address, past.Moment, cancellationToken);

    /// <summary>A packet to a virtual IP ends at the announcing node, unless a later trace step, such as that of Services, continues it.</summary>
    public Destination Resolve(Destination destination, ImmutableArray<PastNode> nodes, PacketQuery query) =>
        VirtualIpTarget.Find(nodes, query) is not { } target ? destination
            : destination with
            {
                Findings = destination.Findings.Add(target), IngressNode = target.Node, Fault = target.DescribeEndOfTrace(query),
                IsUntraceable = target is { Assignment.Node: not null, Node: null or { State.ProxyScope: ServiceScope.Off } },
            };

    public TraceResult AddTo(TraceResult result, Exchange exchange) => result with { Address = exchange.VirtualIp?.ToString() };

    /// <summary>Why no node announces the address. Every node's journal has the cluster's events, so any of them will do.</summary>
    public async Task<CauseChain?> FindCauseAsync(Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories, CancellationToken cancellationToken)
    {
        if (exchange is not { Packet: null, VirtualIp: { Assignment.Node: null } target })
            return null;
        foreach (var history in histories.Values)
        {
            var found = await new VirtualIpCauses(history)
                .ExplainAsync(target.Address, await history.FindMomentAsync(null, cancellationToken), cancellationToken);
            if (!found.IsEmpty)
                return found[0].Chain;
        }
        return null;
    }

    public string? RemedyFor(Exchange exchange) =>
        exchange.VirtualIp is null ? null : "fabric addresses shows which nodes may announce it, and why others can't";

    public bool IsAffectedBy(IEvent e, PastNode before, PastNode after, Exchange last, PacketQuery query) => e is ClusterEventObserved
        && query.Target.Address is { } target
        && before.Assignments?.ByAddress.GetValueOrDefault(target) != after.Assignments?.ByAddress.GetValueOrDefault(target);
}

public static class VirtualIpProperties
{
    extension(Exchange exchange)
    {
        /// <summary>The node that announces the target; null unless the packet is from an external client to a virtual IP.</summary>
        public VirtualIpTarget? VirtualIp => exchange.Destination.Find<VirtualIpTarget>();
    }

    extension(PastNode node)
    {
        /// <inheritdoc cref="PastAssignments.State"/>
        public AddressAssignments.State? Assignments => node.State.Slice<PastAssignments>().State;
    }
}
