using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Cluster;
using Fabric.Compatibility.Agent;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Tests.Compatibility;

/// <summary>What ovn4nfv's objects ask for, as virtual networks.</summary>
[Trait("Feature", "compatibility")]
public sealed class Ovn4nfvSpecTests
{
    private static readonly Ovn4nfvSubnet s_subnet = new("172.16.33.0/24", "172.16.33.1/24");

    private static (string Name, DesiredNetwork Wish) Read(Ovn4nfvSpec spec)
    {
        var (name, wish) = Ovn4nfvSpecReader.Read(new Ovn4nfvObject(new ObjectMeta("a", "default"), spec));
        return (name.Value, wish);
    }

    private static Ovn4nfvSpec Of(params ImmutableArray<Ovn4nfvSubnet> subnets) => new("ovn4nfv", subnets);

    private static Ovn4nfvSpec Onap(string config) => new(Config: JsonSerializer.SerializeToElement(config, JsonSerializerOptions.Default));

    [Theory]
    [InlineData("other", "x", "kubernetes.io/metadata.name=default")]
    [InlineData("fabric.cni.dev/namespace-selector", "", "")]
    [InlineData("fabric.cni.dev/namespace-selector", "team in (blue,red)", "team in (blue,red)")]
    [InlineData("fabric.cni.dev/namespace-selector", "team == red", null)]
    [InlineData("fabric.cni.dev/namespace-selector", ",", null)]
    [InlineData("fabric.cni.dev/allow-static-addresses", "yes", null)]
    public void A_network_admits_its_own_namespace_or_the_selected_ones_and_none_if_an_annotation_is_invalid(string key, string value, string? admitted)
    {
        var access = Ovn4nfvAccessReader.Read(new ObjectMeta("a", "default", Annotations: ImmutableSortedDictionary<string, string>.Empty.Add(key, value)));
        var networks = new VirtualNetworks();
        var created = new VirtualNetworkEvent.NetworkCreated(new("a"), new(4096), IsVniChosen: false, [], IsRestricted: true);

        Assert.Equal(admitted, access.NamespacesOf(networks.Evolve(networks.Initial, created).Networks.Values.Single())?.ToString());
        Assert.Equal(admitted is null, access.Fault?.StartsWith($"the annotation {key} must be", StringComparison.Ordinal) == true);
    }

    [Fact]
    public void A_range_of_excluded_addresses_becomes_the_fewest_cidrs()
    {
        var subnet = Assert.Single(Read(Of(s_subnet with { ExcludeIps = "172.16.33.2 172.16.33.5..172.16.33.10" })).Wish.Subnets);
        Assert.Equal("172.16.33.2/32 172.16.33.5/32 172.16.33.6/31 172.16.33.8/31 172.16.33.10/32", string.Join(' ', subnet.Excluded));
        Assert.Equal("172.16.33.1", $"{subnet.Gateway}");
    }

    [Fact]
    public void Only_the_first_subnet_of_each_family_counts()
    {
        var wish = Read(Of(s_subnet, new Ovn4nfvSubnet("172.16.34.0/24")) with { Ipv6Subnets = [new Ovn4nfvSubnet("fd09::/64")] }).Wish;
        Assert.Equal("172.16.33.0/24 fd09::/64", string.Join(' ', wish.Subnets.Select(s => s.Cidr)));
    }

    [Theory]
    [InlineData("172.30.22.0/24", "172.30.22.1/")]
    [InlineData("172.30.22.7/24", "172.30.22.1/24")]
    [InlineData("172.30.22.0/24", null)]
    public void What_the_plugin_understands_is_understood(string subnet, string? gateway)
    {
        var read = Assert.Single(Read(Of(new Ovn4nfvSubnet(subnet, gateway))).Wish.Subnets);
        Assert.Equal("172.30.22.0/24 172.30.22.1", $"{read.Cidr} {read.Gateway}");
    }

    [Theory]
    [InlineData("10.9.0.0/16", 26)]
    [InlineData("10.9.0.0/24", 28)]
    [InlineData("10.9.0.0/28", 30)]
    [InlineData("10.9.0.0/30", 30)]
    public void Sixteen_nodes_can_have_pods_on_a_small_subnet(string subnet, int blockPrefixLength) =>
        Assert.Equal(blockPrefixLength, Read(Of(new Ovn4nfvSubnet(subnet))).Wish.Subnets[0].BlockPrefixLength);

    [Fact]
    public void Onap_writes_json_as_text_which_names_the_network()
    {
        var (name, wish) = Read(Onap("""{"cnitype":"ovn4nfvk8s","name":"virt-1","subnet":"10.1.20.0/24","gateway":"10.1.20.1/24"}"""));
        Assert.Equal(("virt-1", "10.1.20.0/24", "10.1.20.1"), (name, $"{wish.Subnets[0].Cidr}", $"{wish.Subnets[0].Gateway}"));
        Assert.Equal("virt-2", Read(new Ovn4nfvSpec(Name: "virt-2", Subnet: "10.1.21.0/24")).Name);
    }

    [Fact]
    public void A_wrong_value_is_named_with_its_path()
    {
        Assert.Equal("spec.cniType must be ovn4nfv, not 'calico'", Read(Of(s_subnet) with { CniType = "calico" }).Wish.Fault);
        Assert.StartsWith("spec.ipv4Subnets[0].subnet must be ADDRESS/PREFIX", Read(Of(new Ovn4nfvSubnet("172.16.33.0"))).Wish.Fault);
        Assert.EndsWith("not 'first'", Read(Of(s_subnet with { Gateway = "first" })).Wish.Fault);
        Assert.EndsWith("not '172.16.33.9..172.16.33.5'", Read(Of(s_subnet with { ExcludeIps = "172.16.33.9..172.16.33.5" })).Wish.Fault);
        Assert.StartsWith("spec.config must be JSON like", Read(Onap("{")).Wish.Fault);
        Assert.StartsWith("spec.config must be JSON like", Read(Onap("{}")).Wish.Fault);
    }

    [Fact]
    public void An_interface_of_nodes_is_chosen_by_name_tag_and_labels()
    {
        var vlan = ProviderInterface.Read(new Ovn4nfvSpec(ProviderNetType: "VLAN", Vlan: new Ovn4nfvVlan("100", "eth1", "eth1.100", "specific",
            ["kubernetes.io/hostname=node-a", "rack!=3", "uplink"])))!;
        Assert.Equal(("eth1", "eth1.100", 100, false), ($"{vlan.Name}", $"{vlan.LogicalName}", vlan.VlanId!.Value, vlan.IsOptional));
        var labels = ImmutableSortedDictionary<string, string>.Empty.Add("kubernetes.io/hostname", "node-a").Add("uplink", "");
        Assert.True(vlan.MatchesNode(labels));
        Assert.False(vlan.MatchesNode(labels.Add("rack", "3")));
        Assert.False(vlan.MatchesNode(labels.Remove("uplink")));
        Assert.False(vlan.MatchesNode(null));

        var direct = ProviderInterface.Read(new Ovn4nfvSpec(ProviderNetType: "DIRECT", Direct: new Ovn4nfvDirect("eth2", "Any")))!;
        Assert.Equal(("eth2", null, null, true, true), ($"{direct.Name}", direct.LogicalName, direct.VlanId, direct.IsOptional, direct.MatchesNode(null)));
        Assert.Null(ProviderInterface.Read(Of(s_subnet)));
    }

    [Theory]
    [InlineData("TRUNK", "1", "eth1", "all", "", "spec.providerNetType must be VLAN or DIRECT, not 'TRUNK'")]
    [InlineData("DIRECT", "1", "eth1", "all", "", "spec.direct is missing, and spec.providerNetType is DIRECT")]
    [InlineData("VLAN", "4095", "eth1", "all", "", "spec.vlan.vlanId must be a number from 1 to 4094, not '4095'")]
    [InlineData("VLAN", "", "eth1", "all", "", "spec.vlan.vlanId must be a number from 1 to 4094, not ''")]
    [InlineData("VLAN", "1", "a/b", "all", "", "spec.vlan.providerInterfaceName must be an interface's name: ")]
    [InlineData("VLAN", "1", "eth1", "some", "", "spec.vlan.vlanNodeSelector must be all, any or specific, not 'some'")]
    [InlineData("VLAN", "1", "eth1", "specific", "", "spec.vlan.nodeLabelList must name labels like kubernetes.io/hostname=node-a")]
    [InlineData("VLAN", "1", "eth1", "specific", "a b=c", "spec.vlan.nodeLabelList must have labels like kubernetes.io/hostname=node-a, not 'a b=c'")]
    public void A_wrong_interface_makes_no_network(string type, string id, string name, string selector, string label, string fault) => Assert.StartsWith(fault,
        Read(Of(s_subnet) with { ProviderNetType = type, Vlan = new Ovn4nfvVlan(id, name, null, selector, label.Length == 0 ? null : [label]) }).Wish.Fault);
}
