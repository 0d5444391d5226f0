using System.Collections.Immutable;
using Fabric.Compatibility.Agent;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Tests.Compatibility;

[Trait("Feature", "compatibility")]
[Trait("Feature", "flannel")]
public sealed class FlannelNodeTests
{
    private static readonly ImmutableArray<Cidr> s_cluster = [Cidr.Parse("10.244.0.0/16"), Cidr.Parse("fd00:244::/48")];

    [Theory]
    [InlineData("backend-v6-data", """{"VNI":7,"VtepMAC":"02:00:00:00:00:06"}""", "7 192.0.2.1,2001:db8::1 02:00:00:00:00:04,02:00:00:00:00:06 10.244.1.0/24,fd00:244:0:1::/64")]
    [InlineData("backend-v6-data", "null", "7 192.0.2.1 02:00:00:00:00:04 10.244.1.0/24")]
    [InlineData("backend-data", """{"VtepMAC":"02:00:00:00:00:05"}""", "1 192.0.2.1 02:00:00:00:00:05 10.244.1.0/24")]
    public void Each_device_carries_the_pods_of_its_family(string key, string value, string expected)
    {
        var tunnel = FlannelNode.TunnelTo(Node(key, value), s_cluster)!;

        Assert.Equal(expected, $"{tunnel.Key} {string.Join(',', tunnel.Vteps)} {string.Join(',', tunnel.VtepMacs!.Value)} {string.Join(',', tunnel.PodCidrs)}");
    }

    [Theory]
    [InlineData("backend-type", "host-gw", "its flannel backend is host-gw, and Fabric can join only vxlan")]
    [InlineData("public-ip", "2001:db8::1", "its annotation flannel.alpha.coreos.com/public-ip is not an IPv4 address")]
    [InlineData("backend-data", "null", "it has no spec.podCIDRs with a matching flannel.alpha.coreos.com/backend-data")]
    [InlineData("backend-data", "[]", "backend-data has no valid VNI and VtepMAC")]
    [InlineData("backend-data", "{", "backend-data has no valid VNI and VtepMAC")]
    [InlineData("backend-data", """{"VNI":-1,"VtepMAC":"02:00:00:00:00:04"}""", "backend-data has no valid VNI and VtepMAC")]
    [InlineData("backend-data", """{"VNI":16777216,"VtepMAC":"02:00:00:00:00:04"}""", "backend-data has no valid VNI and VtepMAC")]
    [InlineData("backend-data", """{"VNI":1,"VtepMAC":null}""", "backend-data has no valid VNI and VtepMAC")]
    public void An_annotation_that_does_not_fit_is_named(string key, string value, string expected) =>
        Assert.EndsWith(expected, Assert.Throws<FormatException>(() => FlannelNode.TunnelTo(Node(key, value), s_cluster)).Message, StringComparison.Ordinal);

    [Fact]
    public void A_node_without_annotations_has_no_tunnel() => Assert.Null(FlannelNode.TunnelTo(new NodeObject(new ObjectMeta("new")), s_cluster));

    private static NodeObject Node(string key, string value) => new(
        new ObjectMeta("old", Annotations: new Dictionary<string, string>
        {
            ["backend-type"] = "vxlan",
            ["backend-data"] = """{"VNI":7,"VtepMAC":"02:00:00:00:00:04"}""",
            ["public-ip"] = "192.0.2.1",
            ["public-ipv6"] = "2001:db8::1",
            [key] = value,
        }.ToImmutableSortedDictionary(a => $"flannel.alpha.coreos.com/{a.Key}", a => a.Value)),
        new NodeSpec(["10.244.1.0/24", "fd00:244:0:1::/64"]));
}
