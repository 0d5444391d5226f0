using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Flattens a node's state, except its flows, into comparable items.</summary>
internal static class StateItems
{
    public const string Member = "member";

    /// <param name="members">Null if the journal has no membership data.</param>
    public static IEnumerable<StateItem> Of(NodeState state, PastMembers? members) =>
        Ports(state).Concat(Addresses(state)).Concat(Peers(state)).Concat(NodeSettings(state))
            .Concat(state.Agent is { } agent ? InstalledFeatures.Of<IDiffSource>().SelectMany(f => f.Items(state, agent.Node)) : [])
            .Concat(members is null ? [] : Members(state, members));

    private static IEnumerable<StateItem> Ports(NodeState state) => state.Ports.Select(p => new StateItem(
        "port", p.Key.ToString(), p.Value.Request?.Pod is { } pod ? $"{pod} {p.Key.IfName}" : p.Key.ToString(),
        [
            ("stage", EnumNames.Of(p.Value.Stage)), ("addresses", Join(p.Value.Addresses)), ("ofport", $"{p.Value.OfPort}"),
            ("interface", $"{p.Value.Request?.HostInterface}"), ("MAC", $"{p.Value.Request?.Mac}"),
            ("network", NetworkOf(p.Value)),
        ], new CauseSelector(Port.Id(p.Key)), p.Value.Request?.Pod));

    private static string NetworkOf(PortState port) =>
        InstalledFeatures.Of<IPortDetails>().Select(f => f.NetworkOf(port)).OfType<string>().FirstOrDefault() ?? $"{port.Request?.Virtual?.Network}";

    private static IEnumerable<StateItem> Addresses(NodeState state) =>
        from pool in state.Pools
        from allocation in pool.Value.Allocator.Owners
        let pod = state.Ports.GetValueOrDefault(allocation.Value)?.Request?.Pod
        select new StateItem("address", $"{pool.Key} {allocation.Key}", allocation.Key.ToString(),
            [("held by", pod?.ToString() ?? allocation.Value.ToString())], new CauseSelector(Port.Id(allocation.Value)), pod);

    private static IEnumerable<StateItem> Peers(NodeState state) =>
        state.Tunnels.Values.Select(t => (Stream: Tunnel.Id(t.Peer), Tunnel: t))
            .Concat(state.NetworkTunnels.Select(t => (Stream: t.Key, Tunnel: t.Value)))
            .Select(t => new StateItem("peer", t.Stream.Value, t.Stream.Key,
                [("uid", t.Tunnel.PeerUid), ("VTEP", Join(t.Tunnel.Vteps)), ("pods", Join(t.Tunnel.PodCidrs))], new CauseSelector(t.Stream)));

    private static IEnumerable<StateItem> NodeSettings(NodeState state)
    {
        if (state.Agent is { } agent)
        {
            foreach (var cidr in state.PodCidrs)
                yield return new StateItem("pod CIDR", $"{cidr}", $"{cidr}", [], new CauseSelector(AgentLifecycle.Id(agent.Node)));
            foreach (var n in state.Networks.Values)
            {
                yield return new StateItem("network", n.Network.Value, n.Network.Value,
                    [("VNI", $"{n.Vni}"), ("subnets", Join(n.Subnets.Select(s => s.Cidr))), ("blocks", Join(n.Blocks))],
                    new CauseSelector(NodeNetworks.Id(agent.Node), n.Network.Value));
            }
        }
        if (state.Bridge.Configured is { } b)
        {
            yield return new StateItem("bridge", b.Bridge, b.Bridge,
                [
                    ("pipeline", $"{b.PipelineVersion}"), ("overlay", $"{EnumNames.Of(b.Overlay)} {b.OverlayPort}"), ("VNI", $"{b.Vni}"),
                    ("MTU", $"{b.MtuBytes}"), ("VTEP", Join(b.Vteps)), ("further addresses", Join(b.NodeAddresses ?? [])),
                    ("cluster CIDRs", Join(b.ClusterCidrs)), ("pod CIDRs", Join(b.PodCidrs)),
                ], new CauseSelector(Bridge.Id(b.Bridge)));
        }
    }

    private static IEnumerable<StateItem> Members(NodeState state, PastMembers members) =>
        members.WithPodCidrs(state).Where(m => !m.IsFormer).Select(m => new StateItem(Member, m.Node.Value, m.Node.Value,
            [
                ("state", EnumNames.Of(m.State)), ("uid", m.Uid), ("version", m.Version), ("underlay", Join(m.UnderlayAddresses)),
                ("drained", m.IsDrained ? "yes" : "no"),
            ], new CauseSelector(ClusterObserver.Id(members.Source), m.Node.Value)));

    private static string Join<T>(IEnumerable<T> values) => string.Join(",", values);
}
