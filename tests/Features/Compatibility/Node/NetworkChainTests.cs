using System.Collections.Immutable;
using System.Globalization;
using Fabric.Compatibility.Agent;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Tests.Compatibility;

/// <summary>What NetworkChaining objects mean for the pods that they lead through.</summary>
[Trait("Feature", "compatibility")]
public sealed class NetworkChainTests
{
    private const string Demo = "app=slb,dync-net1,app=ngfw,dync-net2,app=sdwan";

    private static readonly Ovn4nfvChainEnd s_left = new("pnet1", "172.30.10.2", "172.30.10.0/24");
    private static readonly Ovn4nfvChainEnd s_right = new("pnet2", "172.30.20.2", "172.30.20.0/24");

    private static readonly ImmutableSortedDictionary<string, int> s_subnets = ImmutableSortedDictionary<string, int>.Empty
        .Add("pnet1", 10).Add("dync-net1", 33).Add("dync-net2", 44).Add("pnet2", 20).Add("net=head", 11).Add("net=tail", 22);

    [Fact]
    public void The_example_of_the_first_plugin_leads_everything_to_the_router_on_the_right()
    {
        var plan = Plan(new Ovn4nfvRouting(Demo, LeftNetwork: [s_left], RightNetwork: [s_right]));

        Assert.Equal("172.30.44.0/24>172.30.33.3, 172.30.20.0/24>172.30.33.3, 0.0.0.0/0>172.30.33.3", Routes(plan, 0, "dync-net1"));
        Assert.Equal("172.30.10.0/24>172.30.33.2", Routes(plan, 1, "dync-net1"));
        Assert.Equal("172.30.20.0/24>172.30.44.4, 0.0.0.0/0>172.30.44.4", Routes(plan, 1, "dync-net2"));
        Assert.Equal("172.30.10.0/24>172.30.44.3, 172.30.33.0/24>172.30.44.3", Routes(plan, 2, "dync-net2"));
        Assert.Equal("0.0.0.0/0>172.30.20.2", Routes(plan, 2, "pnet2"));
        Assert.All(plan.Transits(), t => Assert.Equal("0.0.0.0/0", string.Join(' ', t.Transit.Sources)));
        Assert.Equal("pnet1 dync-net1 dync-net1 dync-net2 dync-net2 pnet2", string.Join(' ', plan.Transits().Select(t => t.Network)));
    }

    [Theory]
    [InlineData("pnet2", "172.30.10.0/24")]
    [InlineData("pnet1", null)]
    [InlineData(null, "172.30.10.0/24")]
    public void The_subnet_says_which_network_is_at_an_end_and_the_name_where_there_is_none(string? name, string? subnet)
    {
        var plan = Plan(new Ovn4nfvRouting(Demo, LeftNetwork: [new Ovn4nfvChainEnd(name, "172.30.10.2", subnet)], RightNetwork: [s_right]));

        Assert.Equal("pnet1 dync-net1 dync-net1 dync-net2 dync-net2 pnet2", string.Join(' ', plan.Transits().Select(t => t.Network)));
        Assert.Equal("172.30.10.0/24>172.30.33.2", Routes(plan, 1, "dync-net1"));
    }

    [Theory]
    [InlineData("pnet1", "172.30.99.0/24", null, "spec.routingSpec.leftNetwork[0].subnet is 172.30.99.0/24, and no network has these addresses")]
    [InlineData("pnet9", null, null, "spec.routingSpec.leftNetwork[0].networkName is 'pnet9', and there is no such network")]
    [InlineData("pnet1", null, "172.30.20.2", "spec.routingSpec.leftNetwork[0].gatewayIp must be an address of network pnet1, which has 172.30.10.0/24, not '172.30.20.2'")]
    [InlineData(null, null, "172.30.10.2", "spec.routingSpec.leftNetwork must have an element with subnet or networkName, unless networkChain begins and ends with a network")]
    public void An_end_that_leads_nowhere_is_named(string? name, string? subnet, string? gateway, string fault)
    {
        var routing = new Ovn4nfvRouting(Demo, LeftNetwork: [new Ovn4nfvChainEnd(name, gateway, subnet)], RightNetwork: [s_right]);
        Assert.Equal(fault, Assert.Throws<FormatException>(() => Plan(routing)).Message);
    }

    [Fact]
    public void Without_a_router_only_the_chains_networks_pass()
    {
        var plan = Plan(new Ovn4nfvRouting($"net=head,{Demo},net=tail", Left: [], Right: []));

        Assert.Equal("172.30.44.0/24>172.30.33.3, 172.30.22.0/24>172.30.33.3", Routes(plan, 0, "dync-net1"));
        Assert.Equal("172.30.33.0/24>172.30.11.2, 172.30.44.0/24>172.30.11.2, 172.30.22.0/24>172.30.11.2",
            Text(plan.EntryRoutes(plan.Networks[0][0], isLeft: true)));
        Assert.Equal("172.30.11.0/24>172.30.22.4, 172.30.33.0/24>172.30.22.4, 172.30.44.0/24>172.30.22.4",
            Text(plan.EntryRoutes(plan.Networks[^1][0], isLeft: false)));
        Assert.Equal("172.30.22.0/24 172.30.33.0/24 172.30.44.0/24", string.Join(' ', plan.Transits().First().Transit.Sources));
    }

    [Theory]
    [InlineData("Bridging", Demo, "spec.chainType must be Routing, not 'Bridging'")]
    [InlineData("Routing", "", "spec.routingSpec.networkChain must be alternating pod labels and network names, like app=slb,dync-net1,app=ngfw, not ''")]
    [InlineData("Routing", "app=slb,app=ngfw", "not 'app=slb,app=ngfw': see 'app=ngfw'")]
    [InlineData("Routing", "app=slb,dync-net1", "see 'dync-net1'")]
    [InlineData("Routing", "app=s lb", "see 'app=s lb'")]
    [InlineData("Routing", "net=head,app=slb,dync-net1,app=ngfw", "must end with a network, as it begins with one, not with 'app=ngfw'")]
    [InlineData("Routing", "app=slb,dync-net9,app=ngfw", "names 'dync-net9', and there is no such network")]
    [InlineData("Routing", "app=slb,dync-net1,app=other", "passes through 'app=other', and no running pod of namespace default has this label")]
    [InlineData("Routing", "app=slb,dync-net2,app=ngfw", "and pod default/slb has no interface on network dync-net2")]
    public void What_is_wrong_is_named_with_its_value(string type, string chain, string fault)
    {
        var wrong = Assert.Throws<FormatException>(() => Plan(new Ovn4nfvRouting(chain, Left: [s_left], Right: [s_right]), type));
        Assert.Contains(fault, wrong.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Selectors_mean_what_they_mean_elsewhere_in_the_api()
    {
        var labels = ImmutableSortedDictionary<string, string>.Empty.Add("sfc", "head");
        var selector = new ObjectSelector(labels, [new ObjectSelectorExpression("sfc", "In", ["head", "tail"]), new ObjectSelectorExpression("old", "DoesNotExist")]);
        Assert.True(selector.Matches(labels));
        Assert.False(selector.Matches(labels.Add("old", "")));
        Assert.False(selector.Matches(null));
        Assert.Contains("not 'Near'", Assert.Throws<FormatException>(
            () => new ObjectSelector(null, [new ObjectSelectorExpression("a", "Near")]).ValidateOrNull("spec")).Message, StringComparison.Ordinal);
    }

    /// <summary>The pods slb, ngfw and sdwan have the addresses 2, 3 and 4 on the networks of the example.</summary>
    private static ChainPlan Plan(Ovn4nfvRouting routing, string type = "Routing")
    {
        var stored = new Ovn4nfvObject(new ObjectMeta("sfc", "default"), new Ovn4nfvSpec(ChainType: type, RoutingSpec: routing));
        return ChainPlan.Of("default/sfc", NetworkChain.Read(stored),
            part => s_subnets.TryGetValue(part, out var subnet) ? Network(part, subnet) : null,
            addresses => s_subnets.Where(s => Subnet(s.Value) == addresses).Select(s => Network(s.Key, s.Value)).FirstOrDefault(),
            label => label switch
            {
                "app=slb" => [Pod("slb", 2, 10, 11, 33)],
                "app=ngfw" => [Pod("ngfw", 3, 33, 44), Pod("ngfw-new", 5, 33, 44)],
                "app=sdwan" => [Pod("sdwan", 4, 44, 20, 22)],
                _ => [],
            });
    }

    private static ChainNetwork Network(string part, int subnet) => new(new NetworkName(part.Replace("net=", "", StringComparison.Ordinal)), Subnet(subnet));

    private static Cidr Subnet(int number) => Cidr.Parse(string.Create(CultureInfo.InvariantCulture, $"172.30.{number}.0/24"));

    private static ChainPod Pod(string name, int host, params int[] subnets) => new("default", name, "uid", new NodeName("node-1"),
        [.. subnets.Select(s => new ChainInterface(Subnet(s).At((uint)host), new MacAddress((ulong)(0x0a_00_00_00_00_00 + s * 256 + host))))]);

    private static string Routes(ChainPlan plan, int hop, string network) => Text(plan.RoutesOf(hop)[new NetworkName(network)]);

    private static string Text(IEnumerable<PodRoute> routes) => string.Join(", ", routes.Select(r => $"{r.Destination}>{r.Gateway}"));
}
