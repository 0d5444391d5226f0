using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.IpPools;

/// <summary>Adds PodIPPools and PodIPClaims to <c>fabric explain</c>, <c>fabric trace</c> and <c>fabric diff</c>.</summary>
internal sealed class IpPoolHistory : IFlowOwner, IDiffSource, IAddressSource
{
    public FlowKind Kind => IpPoolsFeature.FlowKind;

    public IEnumerable<PersistenceId> OwnersIn(NodeState state, NodeName node) => [IpPoolsChanged.Stream(node)];

    public string? Describe(PersistenceId owner) => owner.Kind == IpPoolsChanged.StreamKind ? "the routes of PodIPPools" : null;

    public Task<IEnumerable<PersistenceId>> StreamsOfAsync(NodeHistory history, PersistenceId owner, CancellationToken cancellationToken) =>
        Task.FromResult<IEnumerable<PersistenceId>>([ClusterObserver.Id(owner)]);

    public IEvent NarrowToFlow(IEvent e, string flow) => flow.Split(['=', ',', ' ']) is var values
        && (e as IpPoolsChanged)?.Narrow(route => values.Contains($"{route.Prefix}") || values.Contains($"{route.Prefix.Network}")) is { Routed: [_, ..] } part
            ? part : e;

    public IEnumerable<StateItem> Items(NodeState state, NodeName node)
    {
        var stream = ClusterObserver.Id(IpPoolsChanged.Stream(node));
        foreach (var pool in state.IpPools.Pools)
        {
            yield return new StateItem("IP pool", pool.Name, pool.Name,
                [("subnets", string.Join(',', pool.Subnets.Select(subnet => subnet.Cidr))), ("masquerade", pool.Masquerade ? "on" : "off")],
                new CauseSelector(stream, pool.Name));
        }
        foreach (var route in state.IpPools.Routes)
        {
            var key = $"{route.Prefix}";
            yield return new StateItem("route", key, IpPoolsChanged.NameOf(route), [("node", route.Node.Value)], new CauseSelector(stream, key));
        }
    }

    public bool? IsAbout(IEvent e, string subject) => e is not IpPoolsChanged change ? null
        : change.Routed.Concat(change.Withdrawn).Select(route => $"{route.Prefix}")
            .Concat(change.Pools.Select(pool => pool.Name)).Concat(change.RemovedPools).Contains(subject);

    public async Task<IEnumerable<AddressFinding>> ExplainAsync(NodeHistory history, IpAddress address, PastState past, CancellationToken cancellationToken)
    {
        if (past.State.Agent is not { } agent || past.State.IpPools.Pools.FirstOrDefault(pool => pool.SubnetOf(address) is not null) is not { } pool)
            return [];
        var text = past.State.Prefixes.Find(address) switch
        {
            _ when pool.SubnetOf(address)!.IsReserved(address) => $"{address} is reserved in {pool}",
            null => $"no pod has {address}: it is in {pool}, but routed to no node",
            { Claim: null } block => $"{address} is in node {block.Node}'s block {IpPoolsChanged.NameOf(block)}",
            var route => $"{address} belongs to PodIPClaim {route.Claim} of PodIPPool {pool.Name}, and is routed to node {route.Node}",
        };
        await foreach (var e in history.ReadBackwardAsync(ClusterObserver.Id(IpPoolsChanged.Stream(agent.Node)), past.Moment.Ordering, cancellationToken))
        {
            if ((e.Event as IpPoolsChanged)?.Narrow(route => route.Prefix.Contains(address)) is { } part and not { Routed: [], Withdrawn: [] })
                return [new AddressFinding(text, await new CauseFinder(history).ExplainEventAsync(e with { Event = part }, cancellationToken))];
        }
        return [new AddressFinding(text, CauseChain.Empty)];
    }
}
