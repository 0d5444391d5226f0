using Fabric.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.Compatibility;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>What <c>fabric check</c> says about a cluster that has, or had, Cilium.</summary>
[Trait("Feature", "compatibility")]
public sealed class CiliumChecksTests
{
    private const string Taint = "node.cilium.io/agent-not-ready";

    private readonly Dictionary<string, string> _options = new()
    {
        ["remove-cilium"] = "on", ["services"] = "all", ["startup-taint"] = Taint, ["pod-cidr-source"] = "fabric",
        ["cluster-cidr"] = "10.0.0.0/16,fd00::/104", ["service-cidr"] = "10.96.0.0/12",
    };

    private readonly Dictionary<string, string> _settings = new()
    {
        ["cni-exclusive"] = "true", ["kube-proxy-replacement"] = "true", ["set-cilium-node-taints"] = "true",
    };

    private readonly List<(string Resource, string Name)> _objects = [];
    private readonly List<string> _daemonSets = ["cilium"];
    private NodeObject _node = new(new ObjectMeta { Name = "node-a" });
    private bool _hasApiServerAddress = true;

    [Fact]
    public void A_prepared_cluster_passes() => Assert.Empty(Problems());

    [Theory]
    [InlineData("remove-cilium", "off", "Failed other-plugins: Cilium is running, and renames every other CNI configuration")]
    [InlineData("services", "pods", "Failed cilium-services: Cilium replaces kube-proxy.* set options.services=all, and apiServer.host")]
    [InlineData("pod-cidr-source", "kubernetes", "Failed cilium-pod-cidrs: Cilium's own IPAM .* contains 10.0.0.0/22 and fd00::100/120")]
    [InlineData("cluster-cidr", "10.0.0.0/8", "Failed cilium-pod-cidrs: cluster-cidr 10.0.0.0/8 overlaps the Service CIDR")]
    [InlineData("cluster-cidr", "10.0.0.0/16", "Warning cilium-pod-cidrs: Cilium's pod CIDR fd00::100/120 is outside")]
    [InlineData("startup-taint", "", "Warning cilium-taints: .* set options.startup-taint=node.cilium.io/agent-not-ready")]
    public void An_option_that_must_change_is_named(string option, string value, string expected)
    {
        _options[option] = value;

        Assert.Matches($"^{expected}", Assert.Single(Problems()));
    }

    [Fact]
    public void The_API_servers_address_is_needed_only_without_kube_proxy()
    {
        _hasApiServerAddress = false;
        Assert.Contains("set apiServer.host", Assert.Single(Problems()), StringComparison.Ordinal);

        _options.Remove("services");
        _daemonSets.Add("kube-proxy");
        Assert.Empty(Problems());
    }

    [Fact]
    public void Taints_and_unconverted_objects_are_found_after_Cilium_is_uninstalled()
    {
        _daemonSets.Clear();
        _settings.Clear();
        _options.Clear();
        Assert.Empty(Run());
        _node = _node with { Spec = new NodeSpec(Taints: [new Taint(Taint, "true", "NoSchedule")]) };
        _objects.AddRange(
        [
            ("ciliumnetworkpolicies.cilium.io", "shop/web"), ("networkpolicies.networking.k8s.io", "shop/web"),
            ("ciliumnetworkpolicies.cilium.io", "shop/db"), ("trafficpolicies.fabric.cni.dev", "other/db"),
            ("ciliumclusterwidenetworkpolicies.cilium.io", "dns"), ("clustertrafficpolicies.fabric.cni.dev", "dns"),
            ("ciliumloadbalancerippools.cilium.io", "lan"),
        ]);

        Assert.Collection(Problems(),
            taint => Assert.StartsWith("Failed cilium-taints", taint, StringComparison.Ordinal),
            policy => Assert.Contains("that are not converted: shop/db;", policy, StringComparison.Ordinal),
            pool => Assert.Contains("ciliumloadbalancerippools.cilium.io lan, and there are no addresspools", pool, StringComparison.Ordinal));
    }

    private IEnumerable<CheckResult> Run() => new CiliumChecks(
        new CheckedCluster(new Kubectl([]), _options, _hasApiServerAddress, [_node], _daemonSets, []),
        new CiliumInstallation(_daemonSets.Contains("cilium"), _settings, [Cidr.Parse("10.0.1.0/24"), Cidr.Parse("10.0.2.0/24"), Cidr.Parse("fd00::100/120")],
            _objects.ToLookup(entry => entry.Resource, entry => entry.Name))).Run();

    private IEnumerable<string> Problems() =>
        Run().Where(result => result.Status > CheckStatus.Skipped).Select(result => $"{result.Status} {result.Check}: {result.Message}; {result.Remedy}");
}
