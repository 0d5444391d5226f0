using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>Makes the host forward its own connections to Services, and those of external clients, to the bridge.</summary>
/// <param name="RejectsWithoutEndpoints">Whether the bridge serves Services, and relies on the host to reject connections to those without endpoints.</param>
/// <param name="Mappings">
/// The targets of connections to Service addresses other than ClusterIPs. Null: the bridge serves neither the node nor external clients.
/// </param>
/// <param name="NodePortCidrs">The node addresses on which node ports are open; empty: all.</param>
/// <param name="MinConntrackEntries">The minimum conntrack table size if there are mappings; 0: its size and timeouts are left unchanged.</param>
public sealed record ServiceHostSetup(
    bool RejectsWithoutEndpoints, ImmutableArray<ServiceMapping>? Mappings, ImmutableArray<Cidr> ServiceCidrs,
    ImmutableArray<Cidr> NodePortCidrs, int MinConntrackEntries)
    : IHostSetup
{
    /// <summary>Whether the node reaches its node ports at 127.0.0.0/8 too.</summary>
    public bool HasLocalhostPorts { get; init; }

    /// <summary>Null if the bridge serves no Services.</summary>
    public ClientAddressRules? Clients { get; init; }

    public IEnumerable<Cidr> GatewayRoutes => Mappings is null ? [] : [.. GatewayLayout.ServiceDestinations(ServiceCidrs)];

    public static HostSetupFactory CreateFactory(ImmutableArray<Cidr> nodePortCidrs, bool hasLocalhostPorts, int minConntrackEntries)
    {
        var mappings = new HostMappings();
        (object? Bridge, object? Tunnels, object? Prefixes, ClientAddressRules? Rules) cache = default;
        return state => new ServiceHostSetup(
            state.Services.Scope != ServiceScope.Off, mappings.Update(state.Bridge.Configured!, state.Services),
            state.Bridge.Configured!.ServiceCidrs ?? [], nodePortCidrs, minConntrackEntries)
        {
            HasLocalhostPorts = hasLocalhostPorts,
            Clients = state.Services.Scope == ServiceScope.Off ? null : ClientRulesOf(state),
        };

        // The same instance while the rules are the same, because every other one makes the host's table be compared again.
        ClientAddressRules ClientRulesOf(NodeState state)
        {
            var bridge = state.Bridge.Configured!;
            if (ReferenceEquals(cache.Bridge, bridge) && ReferenceEquals(cache.Tunnels, state.Tunnels) && ReferenceEquals(cache.Prefixes, state.Prefixes))
                return cache.Rules!;
            ImmutableArray<Cidr> masqueraded = [.. state.Tunnels.Values.SelectMany(tunnel => PeerPlan.MasqueradedCidrs(state, tunnel))];
            var isSame = ReferenceEquals(cache.Bridge, bridge) && cache.Rules!.Masqueraded.SequenceEqual(masqueraded);
            cache = (bridge, state.Tunnels, state.Prefixes, isSame ? cache.Rules : new ClientAddressRules(bridge.PodCidrs, masqueraded));
            return cache.Rules!;
        }
    }

    public NodeRulesetSpec AddRules(NodeRulesetSpec spec) => spec with
    {
        Extensions = Clients is null ? spec.Extensions : [.. spec.Extensions, Clients],
        RefusedMac = RejectsWithoutEndpoints ? VirtualMac.RejectMarker.ToString() : null,
        Services = Mappings is not { } mappings ? null : new NodeServices
        {
            Mappings = [.. mappings.Select(MappingOf)],
            OwnMappings = [.. mappings.Where(m => m.HostTarget is not null).Select(m => MappingOf(m.ForHostClients()))],
            HasLocalhostPorts = HasLocalhostPorts,
            NodePortNetworks = [.. NodePortCidrs.Select(GatewayDevice.ToNetwork)],
            Masqueraded = [ServicePortal.SnatAddress(false).ToIPAddress(), ServicePortal.SnatAddress(true).ToIPAddress()],
        },
    };

    public void Apply(HostNetwork host, IHostSetup? previous)
    {
        // The conntrack sysctls exist by now, because the nftables rules have loaded the module.
        if (Mappings is not null)
            host.Sysctls.SizeConntrack(MinConntrackEntries, host.Changes);
        ServiceUdpConntrack.FlushStale(host, this, (previous as ServiceHostSetup)?.Mappings);
    }

    private static NodePortMapping MappingOf(ServiceMapping mapping) => new()
    {
        Protocol = mapping.Protocol switch { PortRange.Tcp => "tcp", PortRange.Udp => "udp", _ => "sctp" },
        Port = mapping.Port,
        Address = mapping.Address?.ToIPAddress(),
        Target = mapping.Target.ToIPAddress(),
        TargetPort = mapping.TargetPort,
    };
}

/// <summary>An address and port outside the Service CIDRs at which the node forwards connections to a Service.</summary>
/// <param name="Address">Null: the node's own addresses.</param>
/// <param name="HostTarget">Where the node's own connections go instead; null: to the same target.</param>
public sealed record ServiceMapping(byte Protocol, IpAddress? Address, ushort Port, IpAddress Target, ushort TargetPort, ServicePortal? HostTarget = null)
{
    /// <summary>The mapping of the node's own connections.</summary>
    public ServiceMapping ForHostClients() => HostTarget is { } portal ? new(Protocol, Address, Port, portal.Address, portal.Port) : this;
}
