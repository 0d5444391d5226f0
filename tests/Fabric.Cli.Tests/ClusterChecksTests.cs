using Fabric.Messages;

namespace Fabric.Cli.Tests;

public sealed class ClusterChecksTests
{
    [Fact]
    public void The_definitions_of_the_store_are_needed_only_if_it_is_in_Kubernetes()
    {
        string[] present = ["nodenetworks.fabric.cni.dev", "journals.fabric.cni.dev", "journalsegments.fabric.cni.dev"];

        var result = Assert.Single(ClusterChecks.CheckDefinitions(new Dictionary<string, string> { ["cluster-store"] = "kubernetes:" }, present));

        Assert.Equal((CheckStatus.Failed, "CustomResourceDefinitions are missing: journalsnapshots.fabric.cni.dev"), (result.Status, result.Message));
        Assert.Empty(ClusterChecks.CheckDefinitions(new Dictionary<string, string> { ["cluster-store"] = "etcd://127.0.0.1:2379" }, present));
    }
}
