using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.CommandLine.Checks;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Finds k3s' own load balancer, which overwrites the status of every LoadBalancer Service, whatever its class.</summary>
internal sealed class ServiceLbCheck : IClusterCheck
{
    private const string Name = "k3s-servicelb", Remedy = "start every k3s server with --disable servicelb";

    public async Task<IReadOnlyList<CheckResult>> RunAsync(CheckedCluster cluster, CancellationToken cancellationToken)
    {
        if (cluster.Nodes.FirstOrDefault(RunsServiceLb) is not { } server)
            return [];
        var resource = $"{AddressPoolObject.Resource}";
        var pools = cluster.Definitions.Contains(resource) ? await cluster.Kubectl.ReadAsync(["get", resource, "-o", "json"], cancellationToken) : null;
        return [Evaluate(server.Metadata.Name!, pools)];
    }

    /// <remarks>Any server may become the leader of k3s' cloud controller.</remarks>
    public static bool RunsServiceLb(NodeObject node) =>
        ComponentFlags.FromK3sServer(node) is { } flags && flags["disable"]?.Split(',', StringSplitOptions.TrimEntries).Contains("servicelb") != true;

    /// <param name="pools">The list of AddressPools as JSON; null if the kind is not installed.</param>
    public static CheckResult Evaluate(string server, string? pools)
    {
        var items = pools is null ? [] : JsonNode.Parse(pools)?["items"]?.AsArray() ?? [];
        return items.Any(pool => pool.Deserialize(AddressPoolObject.Resource.Json)!.IsForServices)
            ? CheckResult.Fail(Name, $"k3s' ServiceLB runs on {server}, and overwrites the addresses that Services get from AddressPools", Remedy)
            : CheckResult.Pass(Name, $"k3s' ServiceLB serves LoadBalancer Services; before you create an AddressPool for them, {Remedy}");
    }
}
