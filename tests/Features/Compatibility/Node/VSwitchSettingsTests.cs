using System.Collections.Immutable;
using Fabric.Agent.Options;
using Fabric.Compatibility.Agent;
using Fabric.Messages;

namespace Fabric.Node.Tests.Compatibility;

/// <summary>How k-vswitch's settings and the agent's options go together.</summary>
[Trait("Feature", "compatibility")]
public sealed class VSwitchSettingsTests
{
    private static readonly VSwitchSettings Map = Of("ConfigMap kube-system/k-vswitch", false, "100.96.0.0/11", "100.64.0.0/13", "gre");

    [Fact]
    public void Options_that_nobody_has_set_take_its_values()
    {
        var (options, errors) = Check([Map]);

        Assert.Empty(errors);
        Assert.Equal(Cidr.Parse("100.96.0.0/11"), Assert.Single(options!.ClusterCidrs));
        Assert.Equal(Cidr.Parse("100.64.0.0/13"), Assert.Single(options.ServiceCidrs));
        Assert.Equal(OverlayKind.Gre, options.Overlay);
    }

    [Fact]
    public void Options_may_have_a_wider_range_and_a_second_family()
    {
        var (options, errors) = Check([Map], ("cluster-cidr", "100.96.0.0/11,fd00::/48"), ("service-cidr", "100.64.0.0/12"), ("overlay", "gre"));

        Assert.Empty(errors);
        Assert.Equal("100.96.0.0/11, fd00::/48; 100.64.0.0/12", $"{string.Join(", ", options!.ClusterCidrs)}; {string.Join(", ", options.ServiceCidrs)}");
    }

    [Theory]
    [InlineData("cluster-cidr", "10.244.0.0/16", "clusterCIDR", "100.96.0.0/11")]
    [InlineData("cluster-cidr", "100.96.0.0/12", "clusterCIDR", "100.96.0.0/11")]
    [InlineData("service-cidr", "10.96.0.0/12", "serviceCIDR", "100.64.0.0/13")]
    [InlineData("overlay", "vxlan", "overlayType", "gre")]
    public void A_contradiction_is_refused_with_both_places(string option, string value, string key, string theirs) => Assert.Equal(
        [$"{option} in /etc/fabric.yaml is '{value}', but {key} in ConfigMap kube-system/k-vswitch is '{theirs}': nodes with k-vswitch and nodes with "
            + $"Fabric need the same value; correct the one that is wrong, or omit {option}"],
        Check([Map], (option, value)).Errors);

    [Theory]
    [InlineData("<UPDATE ME>", "", "", "clusterCIDR in ConfigMap kube-system/k-vswitch: '<UPDATE ME>' is not a CIDR")]
    [InlineData("", "10.96.0.0", "", "serviceCIDR in ConfigMap kube-system/k-vswitch: '10.96.0.0' is not a CIDR")]
    [InlineData("", "", "stt", "overlayType in ConfigMap kube-system/k-vswitch: 'stt' is not one of vxlan, geneve, gre")]
    public void A_wrong_value_names_the_place(string cluster, string service, string overlay, string message)
    {
        var (options, errors) = Check([Of("ConfigMap kube-system/k-vswitch", false, cluster, service, overlay)]);

        Assert.Null(options);
        Assert.StartsWith(message, Assert.Single(errors), StringComparison.Ordinal);
    }

    [Fact]
    public void Objects_of_nodes_must_agree_only_where_an_option_is_missing()
    {
        VSwitchSettings[] nodes = [Of("VSwitchConfig a", true, "10.244.0.0/16", "", "vxlan"), Of("VSwitchConfig b", true, "10.244.0.0/16", "", "gre")];

        Assert.StartsWith("overlayType in VSwitchConfig a is 'vxlan', but overlayType in VSwitchConfig b is 'gre'", Assert.Single(Check(nodes).Errors),
            StringComparison.Ordinal);
        Assert.Equal(OverlayKind.Gre, Check(nodes, ("overlay", "gre")).Options!.Overlay);
    }

    private static VSwitchSettings Of(string source, bool isOfOneNode, string cluster, string service, string overlay) => new(source, isOfOneNode,
        ImmutableSortedDictionary<string, string>.Empty.Add("clusterCIDR", cluster).Add("serviceCIDR", service).Add("overlayType", overlay));

    private static (NodeOptions? Options, IReadOnlyList<string> Errors) Check(IEnumerable<VSwitchSettings> settings, params (string Name, string Value)[] given)
    {
        var errors = new List<string>();
        var none = new Dictionary<string, string>();
        var raw = RawOptions.Merge(none, none, given.ToDictionary(g => g.Name, g => g.Value), "/etc/fabric.yaml", errors);
        VSwitchSettings.ApplyTo(raw, settings, errors);
        return (new NodeOptionsParser(raw, errors).Parse("host-a"), errors);
    }
}
