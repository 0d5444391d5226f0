using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Selects the connections of the node's own network that are recorded from the host's conntrack entries. Immutable.</summary>
/// <remarks>
/// The bridge records the host's connections with pods. Those from other nodes are recorded there, where a masqueraded pod can be told from its node.
/// </remarks>
internal sealed class HostTraffic
{
    private readonly NodeState _state;
    private readonly int _agentPort;
    private readonly ImmutableArray<IpAddress> _own;
    private readonly ImmutableArray<Cidr> _bridged;
    private readonly HashSet<IpAddress> _peers;

    /// <param name="agentPort">The port at which agents reach each other. Their connections have conditions and metrics of their own.</param>
    private HostTraffic(NodeState state, int agentPort)
    {
        (_state, _agentPort, _own) = (state, agentPort, LocalNodeAddresses.Of(state.Bridge.Configured));
        _bridged =
        [
            .. state.Bridge.Configured?.ClusterCidrs ?? [], ServicePortal.Subnet(false), ServicePortal.Subnet(true),
            .. (state.ProxyScope == ServiceScope.All ? state.Bridge.Configured?.ServiceCidrs : null) ?? [],
        ];
        _peers = [.. state.Tunnels.Values.SelectMany(tunnel => tunnel.Vteps.Concat(tunnel.Addresses ?? []))];
    }

    public static HostTraffic None { get; } = new(NodeState.Initial, 0);

    /// <returns>This object if it is still valid.</returns>
    public HostTraffic Update(NodeState state, int agentPort) =>
        ReferenceEquals(state.Tunnels, _state.Tunnels) && ReferenceEquals(state.Bridge.Configured, _state.Bridge.Configured)
        && state.ProxyScope == _state.ProxyScope ? this : new HostTraffic(state, agentPort);

    /// <param name="key">Of an entry in the host's zone whose destination is not translated.</param>
    public bool Includes(in ConnectionKey key)
    {
        if (key.Protocol is not (PortRange.Tcp or PortRange.Udp or PortRange.Sctp) || key.TranslatedSource is not null)
            return false;
        var (isFromNode, isToNode) = (_own.Contains(key.Source), _own.Contains(key.Target));
        if (isFromNode == isToNode)
            return false;
        if (isToNode)
            return !_peers.Contains(key.Source) && !IsBridged(key.Source) && !IsOfFabric(key);
        return !IsBridged(key.Target) && !IsLocalOrMulticast(key.Target) && !(IsOfFabric(key) && _peers.Contains(key.Target));
    }

    public bool IsOwn(IpAddress address) => _own.Contains(address);

    /// <summary>Whether the node connects to a pod or a Service through the bridge.</summary>
    public bool IsToCluster(in ConnectionKey key) => _own.Contains(key.Source) && !_own.Contains(key.Target) && IsBridged(key.Target);

    private static bool IsLocalOrMulticast(IpAddress address) =>
        address.IsV6 ? address.Bits == 1 || address.Bits >> 120 == 0xff : address.Bits >> 24 == 127 || address.Bits >> 28 >= 0xe;

    private bool IsOfFabric(in ConnectionKey key) => key.Port == (key.Protocol == PortRange.Udp ? _state.Bridge.Configured?.OverlayPort : _agentPort);

    private bool IsBridged(IpAddress address)
    {
        foreach (var cidr in _bridged)
        {
            if (cidr.Contains(address))
                return true;
        }
        return false;
    }
}
