using System.Text.Json.Nodes;
using Fabric.CommandLine.Sources;
using Fabric.VirtualIps;

namespace Fabric.Cli.Tests;

[Trait("Feature", "load-balancer")]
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

    [Theory]
    [InlineData("a", "eth1", "b", "eth1", true)]
    [InlineData("a", "eth1", "a", "eth2", true)]
    [InlineData("a", "eth1", "", "", true)]
    [InlineData("a", "eth1", "", "eth1, eth2", true)]
    [InlineData("a", "eth1", "b", "eth2", false)]
    [InlineData("a", "eth1", "b", "", false)]
    [InlineData("a", "", "", "eth1", false)]
    public void Advertisements_are_merged_only_if_no_node_gains_an_interface(string rack, string names, string otherRack, string otherNames, bool isMerged)
    {
        var conversion = Convert(Pool("a", "addresses: [192.0.2.1/32]"), Advertisement(rack, names), Advertisement(otherRack, otherNames));

        Assert.Equal(isMerged ? 1 : 0, conversion.Run().Count);
        Assert.Equal(!isMerged, conversion.Errors.Exists(error => error.Contains("different interfaces", StringComparison.Ordinal)));

        static string Advertisement(string rack, string interfaces)
        {
            var selector = rack.Length == 0 ? "" : $"{{matchLabels: {{rack: {rack}}}}}";
            return $"{{kind: L2Advertisement, spec: {{nodeSelectors: [{selector}], interfaces: [{interfaces}]}}}}";
        }
    }

    [Theory]
    [InlineData("{matchLabels: {rack: a, role: edge}}")]
    [InlineData("{matchLabels: {role: edge, rack: a}, matchExpressions: []}")]
    [InlineData("{matchLabels: {role: edge}, matchExpressions: [{key: rack, operator: In, values: [a]}]}")]
    public void Two_spellings_of_a_selector_select_the_same_nodes(string selector)
    {
        var conversion = Convert(Pool("a", "addresses: [192.0.2.1/32]"),
            "{kind: L2Advertisement, spec: {nodeSelectors: [{matchLabels: {rack: a, role: edge}}], interfaces: [eth1]}}",
            $"{{kind: L2Advertisement, spec: {{nodeSelectors: [{selector}], interfaces: [eth2]}}}}");

        Assert.Single(conversion.Run());
        Assert.Empty(conversion.Errors);
    }

    [Fact]
    public async Task The_output_is_YAML_in_which_text_stays_text()
    {
        var input = """
            {apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: 'on'}, spec: {addresses: [192.0.2.1/32], autoAssign: false}}
            ---
            {apiVersion: metallb.io/v1beta1, kind: L2Advertisement, spec: {nodeSelectors: [{matchLabels: {a: '1', b: 'yes'}}]}}
            """;

        var run = await CliBinary.RunInShellAsync("/nonexistent",
            $"convert metallb -f - <<END\n{input}\nEND");

        var pool = JsonObject.Create(Assert.Single(YamlObjects.Read(run.Stdout)).Object)!;
        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.Equal("""{"name":"on"} {"addresses":["192.0.2.1"],"nodeSelector":{"matchLabels":{"a":"1","b":"yes"}},"autoAssign":false}""",
            $"{pool["metadata"]!.ToJsonString()} {pool["spec"]!.ToJsonString()}");
    }

    [Theory]
    [InlineData("[", "]")]
    [InlineData("{a: ", "}")]
    [InlineData("- ", "")]
    public void Deeply_nested_YAML_is_refused(string open, string close) => Assert.Contains("nested more than", Assert.Throws<FormatException>(
        () => Convert(string.Concat(Enumerable.Repeat(open, 60_000).Concat(Enumerable.Repeat(close, 60_000))))).Message, StringComparison.Ordinal);

    internal static string Pool(string name, string spec) => $"{{kind: IPAddressPool, metadata: {{name: {name}}}, spec: {{{spec}}}}}";

    internal static MetalLbConversion Convert(params string[] objects) => new([.. YamlObjects.Read(string.Join("\n---\n", objects)).Select(o => o.Object)]);
}
