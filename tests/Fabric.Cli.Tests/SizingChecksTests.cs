using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

public sealed class SizingChecksTests
{
    [Theory]
    [InlineData(300, """{"requests": {"cpu": "100m", "memory": "250Mi"}}""", null)]
    [InlineData(301, """{"requests": {"cpu": "100m", "memory": "250Mi"}}""", "set agent.resources.requests to cpu: 200m and memory: 400Mi")]
    [InlineData(5000, """{"requests": {"cpu": 0.5, "memory": "1G"}, "limits": {"memory": "2Gi"}}""", null)]
    [InlineData(5000, """{"requests": {"cpu": 1, "memory": "1Gi"}, "limits": {"memory": "1Gi"}}""", "remove agent.resources.limits.memory")]
    [InlineData(3, "{}", "set agent.resources.requests to cpu: 100m and memory: 250Mi")]
    [InlineData(5001, """{"requests": {"cpu": 1, "memory": "1Gi"}}""", "see docs/")]
    public void Resources_are_compared_with_the_size_of_the_cluster(int nodes, string resources, string? remedy)
    {
        var results = Cluster(nodes).CheckResources(new AgentResources(0, 0, null).WithOverrides(JsonNode.Parse(resources))).ToList();

        if (remedy is null)
            Assert.Empty(results);
        else
            Assert.StartsWith(remedy, Assert.Single(results).Remedy, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("plenty")]
    [InlineData("1 GiB")]
    public void A_value_that_is_no_quantity_is_named(string value)
    {
        var resources = new JsonObject { ["limits"] = new JsonObject { ["memory"] = value } };

        Assert.Contains(value, Assert.Throws<FormatException>(() => new AgentResources(0, 0, null).WithOverrides(resources)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("10.0.0.0/16", 1024, "net.ipv4.neigh.default.gc_thresh3 to 2048")]
    [InlineData("fd00::/64", 1024, "net.ipv6.neigh.default.gc_thresh3 to 2048")]
    [InlineData("10.0.0.0/16", 2048, null)]
    [InlineData("10.0.0.0/24", 1024, null)]
    public void The_neighbor_table_must_hold_the_nodes_of_the_subnet(string subnet, int limit, string? remedy)
    {
        var results = Cluster(1000).CheckNeighborTables(new NodeReport([], null) { NeighborTables = [new NeighborTable(limit, Cidr.Parse(subnet))] }).ToList();

        if (remedy is null)
            Assert.Empty(results);
        else
            Assert.Contains(remedy, Assert.Single(results).Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void The_manual_and_the_chart_have_the_same_sizes()
    {
        var (page, first) = (File.ReadAllText(Path.Combine(LabCheckout.Root, "docs/reference/large-clusters.md")), SizingChecks.Sizes[0]);

        Assert.All(SizingChecks.Sizes, size => Assert.Contains(
            FormattableString.Invariant($"| {size.Nodes:n0} | {size.Millicores}m | {size.MemoryMiB}Mi |"), page, StringComparison.Ordinal));
        Assert.Contains($"requests: {{cpu: {first.Millicores}m, memory: {first.MemoryMiB}Mi}}",
            File.ReadAllText(Path.Combine(LabCheckout.Root, "charts/fabric/values.yaml")), StringComparison.Ordinal);
    }

    private static SizingChecks Cluster(int nodes) => new([.. Enumerable.Range(1, nodes).Select(n => new ClusterNode(new NodeObject(new ObjectMeta($"node-{n}"),
        Status: new NodeStatus([new("InternalIP", $"10.0.{n / 256}.{n % 256}"), new("InternalIP", $"fd00::{n:x}")])), null))]);
}
