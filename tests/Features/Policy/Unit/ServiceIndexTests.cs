using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Tests;

[Trait("Feature", "policies")]
public sealed class ServiceIndexTests
{
    private readonly PeerIndex _index = new();

    public ServiceIndexTests()
    {
        _index.Follow(PeerSelector.NonPodServices);
        _index.Follow(PeerSelector.LoadBalancers);
        _index.SetClusterCidrs([Cidr.Parse("10.244.0.0/16")]);
        _index.SetEndpoints("shop", "web-1", new SliceEndpoints("web", [IpAddress.Parse("10.245.0.5")], [new NamedPort("", PortRange.Parse("tcp/8443"))]));
    }

    [Fact]
    public void An_endpoint_in_an_added_range_is_a_pod()
    {
        SetService("VIP");
        Assert.Single(_index.Members(PeerSelector.NonPodServices));

        _index.SetClusterCidrs([Cidr.Parse("10.244.0.0/16"), Cidr.Parse("10.245.0.0/16")]);

        Assert.Empty(_index.Members(PeerSelector.NonPodServices));
        Assert.Equal([PolicyPeer.Parse("10.245.0.5/32 tcp/8443")], _index.Members(PeerSelector.EndpointsOf(_index.Members(PeerSelector.LoadBalancers)[0])));
    }

    [Theory]
    [InlineData(null, "", 1)]
    [InlineData("Proxy", "", 0)]
    [InlineData("VIP", $"{ServiceObject.ProxyNameLabel}=other", 0)]
    public void A_LoadBalancer_IP_counts_only_if_the_node_translates_it(string? mode, string labels, int count)
    {
        SetService(mode, labels);
        Assert.Equal(count, _index.Members(PeerSelector.LoadBalancers).Count);
    }

    private void SetService(string? mode, string labels = "") => _index.SetService("shop", "web", ServiceReader.Read(new ServiceObject(
        new ObjectMeta("web", "shop") { Labels = TestCluster.Labels(labels) }, new ServiceSpec(ClusterIPs: ["10.96.0.5"], Ports: [new(443)]),
        new ServiceStatus(new([new("192.0.2.1", mode)])))));
}
