using System.Text.Json.Nodes;
using Fabric.CommandLine.Sources;
using Fabric.VirtualIps;

namespace Fabric.Cli.Tests;

public sealed class ConvertTests
{
    private const string Layer2 = "{kind: L2Advertisement, metadata: {name: all}}";

    [Theory]
    [InlineData("addresses: [192.0.2.64/27, 192.0.2.5/32, '2001:db8::9/124', 192.0.2.10 - 192.0.2.20]",
        """{"addresses":["192.0.2.64-192.0.2.95","192.0.2.5","2001:db8::-2001:db8::f","192.0.2.10-192.0.2.20"]}""")]
    [InlineData("addresses: [10.1.0.0/23], avoidBuggyIPs: true, autoAssign: false", """{"addresses":["10.1.0.1-10.1.0.254","10.1.1.1-10.1.1.254"],"autoAssign":false}""")]
    [InlineData("addresses: [192.0.2.1/32], serviceAllocation: {namespaces: [shop], serviceSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: c}}]}",
        """{"addresses":["192.0.2.1"],"namespaces":["shop"],"serviceSelector":{"matchExpressions":[{"key":"a","operator":"In","values":["b","c"]}]},"priority":1}""")]
    public void A_pool_keeps_its_addresses_and_its_Services(string spec, string expected) =>
        Assert.Equal(expected, Assert.Single(Convert(Pool("a", spec), Layer2).Run())["spec"]!.ToJsonString());

    [Fact]
    public void Pools_keep_their_order_of_preference()
    {
        var pools = Convert(Layer2, Pool("plain", "addresses: [192.0.2.1/32]"), Pool("last", "addresses: [192.0.2.2/32], serviceAllocation: {namespaces: [a]}"),
            Pool("first", "addresses: [192.0.2.3/32], serviceAllocation: {priority: 5}"),
                Pool("second", "addresses: [192.0.2.4/32], serviceAllocation: {priority: 50}")).Run();

        Assert.Equal(["first", "second", "last", "plain"],
            pools.OrderByDescending(p => (int?)p["spec"]!["priority"] ?? 0).Select(p => $"{p["metadata"]!["name"]}"));
    }

    [Fact]
    public void Advertisements_give_nodes_and_interfaces_and_namespace_selectors_become_names()
    {
        var conversion = Convert(
            "{kind: IPAddressPool, metadata: {name: a, labels: {zone: x}}, spec: {addresses: [192.0.2.1/32], serviceAllocation: {namespaceSelectors: [{matchLabels: {team: t}}]}}}",
            "{kind: L2Advertisement, spec: {ipAddressPoolSelectors: [{matchLabels: {zone: x}}], interfaces: [eth1], nodeSelectors: [{matchLabels: {edge: 'true'}}]}}",
            "{kind: L2Advertisement, spec: {ipAddressPools: [other]}}", "{kind: Namespace, metadata: {name: shop, labels: {team: t}}}",
                "{kind: Namespace, metadata: {name: b}}");

        Assert.Equal("""{"addresses":["192.0.2.1"],"namespaces":["shop"],"priority":1,"nodeSelector":{"matchLabels":{"edge":"true"}},"interfaces":["eth1"]}""",
            Assert.Single(conversion.Run())["spec"]!.ToJsonString());
        Assert.Contains("today's namespaces", Assert.Single(conversion.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Peers_and_BGP_advertisements_are_converted_with_what_they_refer_to()
    {
        var conversion = Convert(Pool("a", "addresses: [192.0.2.1/32]"),
            "{kind: BGPPeer, metadata: {name: tor}, spec: {myASN: 4200000001, peerASN: 64512, peerAddress: 10.0.0.1, holdTime: 1m30s, bfdProfile: fast}}",
            "{kind: BFDProfile, metadata: {name: fast}, spec: {receiveInterval: 100, transmitInterval: 150}}",
            "{kind: Community, spec: {communities: [{name: quiet, value: '65535:65282'}]}}",
            "{kind: BGPAdvertisement, metadata: {name: all}, spec: {peers: [tor], communities: [quiet, 'large:1:2:3'], aggregationLength: 32}}");

        Assert.Equal(
            [
                """{"address":"10.0.0.1","peerASN":64512,"localASN":4200000001,"holdTimeSeconds":90,"bfd":{"intervalMilliseconds":150,"multiplier":3}}""",
                """{"advertise":["LoadBalancerIP"],"addressPools":["a"],"peerSelector":{"matchExpressions":"""
                + """[{"key":"fabric.cni.dev/peer","operator":"In","values":["tor"]}]},"communities":["65535:65282","1:2:3"]}""",
            ],
            conversion.Run().Skip(1).Select(made => made["spec"]!.ToJsonString()));
        Assert.Equal(["BFDProfile fast: receiveInterval and transmitInterval both become 150 ms"], conversion.Warnings.Concat(conversion.Errors));
    }

    [Theory]
    [InlineData("BGPPeer", "myASN: 1, password: hunter2", "only from Secrets")]
    [InlineData("BGPPeer", "myASN: 1, vrf: red", "VRF")]
    [InlineData("BGPPeer", "myASN: 1, peerAddress: 10.0.0.1, bfdProfile: fast", "BFDProfile fast is not in the input")]
    [InlineData("BGPAdvertisement", "aggregationLength: 24", "single addresses")]
    [InlineData("BGPAdvertisement", "communities: [quiet]", "'quiet' is not the name of a Community")]
    public void A_BGP_object_without_an_equivalent_is_left_out_and_named(string kind, string spec, string reason)
    {
        var conversion = Convert(Pool("a", "addresses: [192.0.2.1/32]"), $"{{kind: {kind}, metadata: {{name: b}}, spec: {{{spec}}}}}");

        Assert.Single(conversion.Run());
        Assert.Contains(reason, Assert.Single(conversion.Errors), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("addresses: [192.0.2.1/33]", Layer2, "'192.0.2.1/33' is neither a CIDR nor FIRST-LAST")]
    [InlineData("addresses: [10.0.0.0/8], avoidBuggyIPs: true", Layer2, "more than 64 ranges")]
    [InlineData("addresses: [192.0.2.1/32], serviceAllocation: {serviceSelectors: [{matchLabels: {a: b}}, {matchLabels: {c: d}}]}", Layer2, "one selector")]
    [InlineData("addresses: [192.0.2.1/32], serviceAllocation: {namespaceSelectors: [{matchLabels: {a: b}}]}", Layer2, "select no Namespace")]
    public void A_pool_without_an_equivalent_is_left_out_and_named(string spec, string advertisement, string reason)
    {
        var conversion = Convert(Pool("a", spec), advertisement);

        Assert.Empty(conversion.Run());
        Assert.Contains(reason, Assert.Single(conversion.Errors), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_output_is_YAML_in_which_text_stays_text()
    {
        var input = $"{Pool("on", "addresses: [192.0.2.1/32], autoAssign: false")}\n---\n{{kind: L2Advertisement, spec: {{nodeSelectors: [{{matchLabels: {{a: '1', b: 'yes'}}}}]}}}}";

        var run = await CliBinary.RunInShellAsync("/nonexistent",
            $"convert metallb -f - <<END\n{input.Replace("name: on", "name: 'on'", StringComparison.Ordinal)}\nEND");

        var pool = JsonObject.Create(Assert.Single(YamlObjects.Read(run.Stdout)).Object)!;
        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.Equal("""{"name":"on"} {"addresses":["192.0.2.1"],"nodeSelector":{"matchLabels":{"a":"1","b":"yes"}},"autoAssign":false}""",
            $"{pool["metadata"]!.ToJsonString()} {pool["spec"]!.ToJsonString()}");
    }

    [Theory]
    [InlineData("localASN: 65010", "\"localASN\":65010", null)]
    [InlineData("keepaliveTime: 3s", "\"holdTimeSeconds\":9", null)]
    [InlineData("holdTime: 30s, keepaliveTime: 3s", "\"holdTimeSeconds\":30", "keepaliveTime becomes 10s")]
    [InlineData("holdTime: 0s, peerPort: 0", "\"192.0.2.1\",\"peerASN\":64512,\"localASN\":65001}", "holdTime 0s is not converted")]
    [InlineData("connectTime: 10s", "65001", "BGPPeer router: connectTime is not converted")]
    [InlineData("fieldOfTomorrow: {a: 1}, flagOfTomorrow: false", "65001", "BGPPeer router: fieldOfTomorrow is not converted")]
    [InlineData("disableMP: false", "\"families\":[\"IPv4\",\"IPv6\"]", null, "'2001:db8::/120'")]
    [InlineData("disableMP: false, dualStackAddressFamily: false", "65001}", "no peer gets the pools' IPv6 addresses", "'2001:db8::/120'")]
    public void Each_field_of_a_peer_is_converted_or_named(string fields, string converted, string? warning, string addresses = "192.0.2.64/27")
    {
        var conversion = Convert(Pool("a", $"addresses: [{addresses}]"), "{kind: BGPAdvertisement, metadata: {name: all}}",
            $"{{kind: BGPPeer, metadata: {{name: router}}, spec: {{myASN: 65001, peerASN: 64512, peerAddress: 192.0.2.1, {fields}}}}}");

        Assert.Contains(converted, conversion.Run()[1]["spec"]!.ToJsonString(), StringComparison.Ordinal);
        Assert.Equal(warning is null ? 0 : 1, conversion.Warnings.Count);
        Assert.All(conversion.Warnings, said => Assert.Contains(warning!, said, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("[", "]")]
    [InlineData("{a: ", "}")]
    [InlineData("- ", "")]
    public void Deeply_nested_YAML_is_refused(string open, string close) => Assert.Contains("nested more than", Assert.Throws<FormatException>(
        () => Convert(string.Concat(Enumerable.Repeat(open, 60_000).Concat(Enumerable.Repeat(close, 60_000))))).Message, StringComparison.Ordinal);

    private static string Pool(string name, string spec) => $"{{kind: IPAddressPool, metadata: {{name: {name}}}, spec: {{{spec}}}}}";

    private static MetalLbConversion Convert(params string[] objects) => new([.. YamlObjects.Read(string.Join("\n---\n", objects)).Select(o => o.Object)]);
}
