using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests;

/// <summary>Where the host leads connections to Services.</summary>
public sealed class HostMappingsTests
{
    private static readonly BridgeEvent.BridgeConfigured s_bridge = PolicyStates.BridgeOf(PipelineExample.Network);

    private static readonly ServiceFrontend s_web = new(40_000, "shop", "web", "", PortRange.Tcp, 80,
        [
            new(IpAddress.Parse("10.96.0.5")), new(IpAddress.Parse("192.0.2.1"), ServiceAddressKind.External),
            new(IpAddress.Parse("192.0.2.2"), ServiceAddressKind.LoadBalancer),
        ], 30080, [new(IpAddress.Parse("10.244.1.11"), 8080, EndpointUse.Cluster | EndpointUse.Local)]);

    private readonly HostMappings _mappings = new();
    private ServiceState _services = ServiceState.Empty.With(ServiceScope.All, hasSynced: true);

    [Fact]
    public void All_addresses_but_the_ClusterIP_map_to_the_portal_regardless_of_endpoint_changes()
    {
        var portal = s_web.Portal();
        var before = Serve(s_web);
        Assert.Equal(
            [
                new(PortRange.Tcp, null, 30080, portal.Address, portal.Port), new(PortRange.Tcp, IpAddress.Parse("192.0.2.1"), 80, portal.Address, portal.Port),
                new(PortRange.Tcp, IpAddress.Parse("192.0.2.2"), 80, portal.Address, portal.Port),
            ], before.AsEnumerable());
        Assert.True(before == Serve(s_web with { Endpoints = [] }));
        Assert.True(before == Serve(s_web with { Id = 2, NodePort = 0, Addresses = s_web.Addresses[..1] }));
        Assert.Null(_mappings.Update(s_bridge, _services.With(ServiceScope.Pods, hasSynced: true)));
    }

    [Fact]
    public void Addresses_with_source_ranges_have_a_portal_of_their_own()
    {
        var portal = s_web.Portal(isRestricted: true);
        var mappings = Serve(s_web with { SourceRanges = [Cidr.Parse("198.51.100.0/24")] });
        Assert.Equal([new(PortRange.Tcp, IpAddress.Parse("192.0.2.2"), 80, portal.Address, portal.Port)],
            mappings.Where(m => m.Target == portal.Address));
        Assert.Equal(3, mappings.Length);
    }

    [Fact]
    public void With_the_policy_Local_a_server_on_the_nodes_own_network_is_reached_directly()
    {
        ServiceEndpoint here = new(PipelineExample.Network.LocalVteps[0], 9090, EndpointUse.Cluster | EndpointUse.Local);
        var local = s_web with { ExternalPolicy = TrafficPolicy.Local, Endpoints = [new(IpAddress.Parse("10.244.2.5"), 8080), here] };
        Assert.All(Serve(local), m => Assert.Equal((here.Address, here.Port), (m.Target, m.TargetPort)));
        Assert.All(Serve(local with { ExternalPolicy = TrafficPolicy.Cluster }), m => Assert.Equal(s_web.Portal().Address, m.Target));
    }

    [Fact]
    public void No_two_frontends_have_the_same_portal()
    {
        uint[] ids = [1, 2, 32_767, 32_768, 32_769, 65_536, 500_000, ServiceFrontend.MaxId];
        var portals = ids.SelectMany(id => new[] { false, true }.Select(isRestricted => (s_web with { Id = id }).Portal(isRestricted))).ToArray();
        Assert.Distinct(portals);
        Assert.All(portals, p => Assert.True(ServicePortal.Subnet(false).Contains(p.Address) && p.Port >= 32_768));
    }

    private ImmutableArray<ServiceMapping> Serve(ServiceFrontend frontend)
    {
        _services = _services.With([frontend], []);
        return _mappings.Update(s_bridge, _services)!.Value;
    }
}
