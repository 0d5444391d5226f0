using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Agent.Options;
using Fabric.Bgp.Agent;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using Fabric.VirtualIps;

namespace Fabric.Node.Tests.Bgp;

/// <summary>A node's BGP inputs, written as users write the objects' specs.</summary>
internal sealed class BgpWorld
{
    private static readonly BridgeEvent.BridgeConfigured s_bridge = new("br-fabric", "system", 2, new InterfaceName("fabric-gw"), default, new OfPort(2),
        new InterfaceName("fabric-tun"), new OfPort(1), OverlayKind.Vxlan, 4789, new Vni(1), 1450, 65000, [Cidr.Parse("10.244.0.0/16"), Cidr.Parse("fd00:244::/48")],
        [Cidr.Parse("10.244.1.0/24"), Cidr.Parse("fd00:244:0:1::/64")], [IpAddress.Parse("10.90.0.1"), IpAddress.Parse("fd00:90::1")]);

    private readonly List<BgpPeer> _peers = [];
    private readonly List<BgpAdvertisement> _advertisements = [];
    private ServiceAddresses _services = ServiceAddresses.None;

    public NodeObject Node { get; set; } = new(new ObjectMeta("node-a"));

    public NodeOptions Options { get; set; } = SampleOptions.Parameters("node-a").Options.With(new BgpOptions(BgpSpeakerKind.Frr, "/frr", 179));

    public ClusterAddresses.State? Pools { get; set; }

    public ImmutableArray<HostAddress> HostAddresses { get; set; } = [];

    public string? Trouble { get; set; }

    public string Password { get; set; } = "secret";

    public static T Parse<T>(string yaml, ResourceKind<T> kind)
        where T : class, IApiObject => KubernetesApi.Manifest.Read(yaml).Single().Deserialize(kind.Json)!;

    public BgpWorld Peer(string name, string spec, string labels = "")
    {
        _peers.RemoveAll(peer => peer.Neighbor.Name == name);
        _peers.Add(BgpPeerReader.Read(Parse($"{{metadata: {{name: {name}, labels: {{{labels}}}}}, spec: {{{spec}}}}}", BgpPeerObject.Resource),
            _ => ImmutableSortedDictionary<string, byte[]>.Empty.Add("password", System.Text.Encoding.UTF8.GetBytes(Password))));
        return this;
    }

    public BgpWorld Advertise(string name, string spec)
    {
        _advertisements.RemoveAll(advertisement => advertisement.Name == name);
        _advertisements.Add(BgpAdvertisementReader.Read(Parse($"{{metadata: {{name: {name}}}, spec: {{{spec}}}}}", BgpAdvertisementObject.Resource)));
        return this;
    }

    /// <summary>A LoadBalancer Service with the ClusterIP 10.96.0.N and the LoadBalancer IP 192.0.2.N.</summary>
    /// <param name="endpointAt">The node of its one endpoint; null: it has none.</param>
    public BgpWorld Service(int number, string? endpointAt = "node-b", string policy = "Cluster", string metadata = "labels: {}", int? address = null,
        string? loadBalancerClass = null)
    {
        var key = new ObjectKey("shop", $"s{number}");
        var service = Parse($$$"""
            metadata: {name: {{{key.Name}}}, namespace: shop, {{{metadata}}} }
            spec: {type: LoadBalancer, clusterIPs: [10.96.0.{{{number}}}], externalTrafficPolicy: {{{policy}}}, loadBalancerClass: "{{{loadBalancerClass}}}" }
            status: {loadBalancer: {ingress: [{ip: 192.0.2.{{{address ?? number}}} }] }}
            """, ServiceObject.Resource);
        _services = new ServiceAddresses(_services.Services.SetItem(key, RoutableService.Of(service)),
            _services.Slices.SetItem(key, new SliceSummary(key, IsV6: false, IsServing: endpointAt is not null, IsReadyLocally: endpointAt == "node-a")));
        return this;
    }

    public BgpWorld Annotate(params (string Name, string Value)[] annotations)
    {
        Node = Node with { Metadata = Node.Metadata with { Annotations = annotations.ToImmutableSortedDictionary(a => $"kube-router.io/{a.Name}", a => a.Value) } };
        return this;
    }

    public BgpPlan Plan() => new BgpPlanner(new BgpInputs(Node, s_bridge, [Cidr.Parse("10.90.0.0/24"), Cidr.Parse("fd00:90::/64")], HasPodCidrs: true,
        new BgpObjectSet([.. _peers], [.. _advertisements], ImmutableDictionary<string, BgpObjectFault>.Empty),
        _services, null, Pools, Trouble, HostAddresses), Options).Plan();

    /// <summary>Each route that a peer gets, as <c>PREFIX to PEER ATTRIBUTES</c>.</summary>
    public string[] Routes()
    {
        var plan = Plan();
        return
        [
            .. from route in plan.Routes.Values
               from target in plan.Exports.Single(export => export.Tag == route.Export).Targets
               select $"{route.Prefix} to {target.Session} {target.FormatAttributes()}".TrimEnd(),
        ];
    }
}
