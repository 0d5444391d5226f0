using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Cli.Tests;

[Trait("Feature", "load-balancer")]
public sealed class ServiceLbCheckTests
{
    [Theory]
    [InlineData("""["server"]""", true)]
    [InlineData("""["server", "--disable", "traefik", "--disable-network-policy"]""", true)]
    [InlineData("""["server", "--disable", "traefik", "--disable", "servicelb"]""", false)]
    [InlineData("""["server", "--disable", "traefik, servicelb"]""", false)]
    [InlineData("""["agent"]""", false)]
    [InlineData("not JSON", false)]
    public void A_k3s_server_runs_ServiceLB_unless_it_is_disabled(string arguments, bool runs) => Assert.Equal(runs, ServiceLbCheck.RunsServiceLb(
        new NodeObject(new ObjectMeta("server", Annotations: ImmutableSortedDictionary<string, string>.Empty.Add("k3s.io/node-args", arguments)))));

    [Theory]
    [InlineData(null, CheckStatus.Passed)]
    [InlineData("""{"items": []}""", CheckStatus.Passed)]
    [InlineData("""{"items": [{"metadata": {"name": "egress"}, "spec": {"addresses": ["192.0.2.1"], "egressSelector": {}}}]}""", CheckStatus.Passed)]
    [InlineData("""{"items": [{"metadata": {"name": "public"}, "spec": {"addresses": ["192.0.2.1"]}}]}""", CheckStatus.Failed)]
    public void ServiceLB_is_a_fault_only_beside_a_pool_for_Services(string? pools, CheckStatus status)
    {
        var result = ServiceLbCheck.Evaluate("server", pools);

        Assert.Equal(status, result.Status);
        Assert.EndsWith("--disable servicelb", result.Remedy ?? result.Message, StringComparison.Ordinal);
    }
}
