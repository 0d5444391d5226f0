using Fabric.Messages;
using static Fabric.Services.DialledAddress;
using static Fabric.Services.ServiceClient;

namespace Fabric.Services.Tests;

/// <summary>The Service has the endpoint "here" on the entry node, and "there" on another node.</summary>
[Trait("Feature", "services")]
public sealed class ServiceRoutingTests
{
    private const TrafficPolicy Cluster = TrafficPolicy.Cluster, Local = TrafficPolicy.Local;

    private const EndpointTraits Ready = EndpointTraits.IsReady, InZone = Ready | EndpointTraits.HasZoneHints | EndpointTraits.IsForZone,
        InOtherZone = Ready | EndpointTraits.HasZoneHints;

    [Theory]
    [InlineData(LocalPod, ClusterIp, Cluster, "here Client, there Client")]
    [InlineData(LocalPod, ClusterIp, Local, "here Client")]
    [InlineData(LocalPod, NodePort, Local, "here Client, there Client")]
    [InlineData(LocalPod, ExternalAddress, Local, "here Client, there Client")]
    [InlineData(RemotePod, NodePort, Cluster, "here Client, there Client")]
    [InlineData(RemotePod, NodePort, Local, "here Client")]
    [InlineData(EntryNode, ClusterIp, Cluster, "here EntryHost, there EntryHost")]
    [InlineData(EntryNode, NodePort, Local, "here EntryHost, there EntryHost")]
    [InlineData(External, NodePort, Cluster, "here Client, there Client")]
    [InlineData(External, ExternalAddress, Local, "here Client")]
    public void Every_client_but_the_entry_node_keeps_its_address(ServiceClient client, DialledAddress address, TrafficPolicy policy, string expected) =>
        Assert.Equal(expected, Route(new ServiceConnection(client, address), policy));

    [Theory]
    [InlineData(External, "here Client, there EntryGateway")]
    [InlineData(RemotePod, "here Client, there Client")]
    public void Only_an_external_client_is_masqueraded_towards_a_node_that_accepts_no_relays(ServiceClient client, string expected) =>
        Assert.Equal(expected, Route(new ServiceConnection(client, NodePort), Cluster, acceptsRelays: false));

    [Theory]
    [InlineData(ServiceScope.Off, LocalPod, ClusterIp, Cluster, "here Client, there Client")]
    [InlineData(ServiceScope.Off, LocalPod, ExternalAddress, Cluster, "here EntryGateway, there EntryGateway")]
    [InlineData(ServiceScope.Pods, LocalPod, ExternalAddress, Cluster, "here Client, there Client")]
    [InlineData(ServiceScope.Pods, LocalPod, NodePort, Cluster, "here EntryGateway, there EntryGateway")]
    [InlineData(ServiceScope.All, External, NodePort, Cluster, "here Client, there EntryGateway")]
    [InlineData(ServiceScope.All, RemotePod, NodePort, Cluster, "here ClientNode, there EntryGateway")]
    [InlineData(ServiceScope.Off, External, NodePort, Local, "here Client")]
    public void An_earlier_release_masqueraded(ServiceScope scope, ServiceClient client, DialledAddress address, TrafficPolicy policy, string expected) =>
        Assert.Equal(expected, Route(new ServiceConnection(client, address) { LegacyScope = scope }, policy));

    [Theory]
    [InlineData(InOtherZone, InZone, Cluster, "there Client")]
    [InlineData(InOtherZone, InOtherZone, Cluster, "here Client, there Client")]
    [InlineData(Ready, InZone, Cluster, "here Client, there Client")]
    [InlineData(InOtherZone, InZone, Local, "here Client")]
    [InlineData(InZone | EndpointTraits.HasNodeHints | EndpointTraits.IsForNode, InZone | EndpointTraits.HasNodeHints, Cluster, "here Client")]
    public void Hints_apply_to_the_policy_Cluster_if_all_have_them(EndpointTraits here, EndpointTraits there, TrafficPolicy policy, string expected) =>
        Assert.Equal(expected, Route(new ServiceConnection(RemotePod, NodePort), policy, here, there));

    [Theory]
    [InlineData(External, Cluster, Ready, "there Client")]
    [InlineData(External, Local, Ready, "here Client")]
    [InlineData(RemotePod, Local, Ready, "")]
    [InlineData(RemotePod, Local, EndpointTraits.None, "here Client")]
    public void A_terminating_endpoint_is_the_last_resort(ServiceClient client, TrafficPolicy policy, EndpointTraits there, string expected) =>
        Assert.Equal(expected, Route(new ServiceConnection(client, NodePort), policy, EndpointTraits.None, there));

    [Theory]
    [InlineData("192.0.2.1", PortRange.Tcp, 80, "10.244.1.5:8080")]
    [InlineData("2001:db8::1", PortRange.Tcp, 80, "[fd00::5]:8080")]
    [InlineData("192.0.2.1", PortRange.Udp, 80, null)]
    [InlineData("192.0.2.1", PortRange.Tcp, 81, null)]
    [InlineData("192.0.2.2", PortRange.Tcp, 81, "10.244.1.6:8081")]
    public void A_host_port_leads_to_its_pod_in_the_dialled_family(string address, byte protocol, ushort port, string? expected)
    {
        var open = new HostPort(80, 8080, "tcp", null);
        PodHostPort[] hostPorts =
        [
            new(open, IpAddress.Parse("10.244.1.5")), new(open, IpAddress.Parse("fd00::5")),
            new(new HostPort(81, 8081, "tcp", IpAddress.Parse("192.0.2.2")), IpAddress.Parse("10.244.1.6")),
        ];

        Assert.Equal(expected, HostPortRouting.Route(hostPorts, IpAddress.Parse(address), protocol, port)?.ToString());
    }

    [Fact]
    public void The_profile_is_journalled_and_ends_when_an_earlier_release_sets_the_scope()
    {
        var upgraded = ServiceState.Empty.With(ServiceScope.Pods, hasSynced: true).With(new ProxyProfile(KeepsClients: true, "east"));
        var widened = upgraded.With(ServiceScope.All, hasSynced: true);

        var replayed = upgraded.EventsSince(ServiceState.Empty, "").Concat(widened.EventsSince(upgraded, ""))
            .Aggregate(ServiceState.Empty, (state, e) => state.Apply(0, e));
        var restored = ServiceStateSnapshot.Read(ServiceStateSnapshot.Write(replayed));

        Assert.Equal((null, "east"), (restored.LegacyScope, restored.Profile?.Zone));
        Assert.Equal(ServiceScope.Off, restored.Apply(0, new ServicesChanged("", [], [], []) { Scope = ServiceScope.Off }).LegacyScope);
    }

    private static string Route(
        ServiceConnection connection, TrafficPolicy policy, EndpointTraits here = Ready, EndpointTraits there = Ready, bool acceptsRelays = true)
    {
        EndpointCandidate<string>[] endpoints = [new("here", here | EndpointTraits.IsLocal, acceptsRelays), new("there", there, acceptsRelays)];
        return string.Join(", ", ServiceRouting.Route(policy, policy, connection, endpoints).Targets.Select(target => $"{target.Endpoint} {target.Source}"));
    }
}
