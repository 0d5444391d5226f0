using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class BridgeResourceLab() : KubernetesLab(1, isStore: true, ("bridge-marker", "on"), ("bridge-marker-capacity", "7"));

/// <summary>The agent in place of ovs-cni's marker.</summary>
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
[Trait("Tier", "all")]
public sealed class BridgeResourceTests(BridgeResourceLab lab) : IClassFixture<BridgeResourceLab>
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task Bridges_are_resources_of_the_node_as_soon_as_they_are_there() => lab.TestAsync(async () =>
    {
        await Marked("br-fabric", true);
        lab.First.Ovs.Vsctl("add-br", "fab-t-br1", "--", "set", "bridge", "fab-t-br1", "datapath_type=netdev");
        await Marked("fab-t-br1", true);
        lab.First.Ovs.Vsctl("del-br", "fab-t-br1");
        await Marked("fab-t-br1", false);

        Task Marked(string bridge, bool isThere) => LabWait.UntilAsync(async () =>
        {
            var node = await lab.Api.GetAsync(NodeObject.Resource, null, lab.First.Lab.Name, default);
            return (node.Status?.Capacity?.GetValueOrDefault($"ovs-cni.network.kubevirt.io/{bridge}") == "7") == isThere;
        }, $"{bridge} is {(isThere ? "" : "not ")}there", Long);
    });

    [SkippableFact]
    public Task The_uninstall_with_the_agents_own_flags_cleans_the_node_object() => lab.TestAsync(async () =>
    {
        using var node = lab.NewNode();
        await node.StartAsync();
        await LabWait.UntilAsync(async () => await MarksAsync() == (true, true), "the Node has the bridge and the condition", Long);
        node.Agent!.Terminate();
        string[] command = [Shipped.Agent, "uninstall", .. node.Options.Select(option => $"--{option.Key}={option.Value}")];

        var failure = Assert.Throws<LabException>(() => node.Namespace.Run([.. command, "--kubernetes", Path.Combine(node.Ovs.Folder, "missing")]));
        Assert.Contains("or off to leave the Node as it is", failure.Message, StringComparison.Ordinal);
        Assert.True(Directory.Exists(node.Options["state-dir"]), "the state stays for the next attempt");

        string[] implied = ["--kubernetes=auto", $"--cluster-store=kubernetes:?kubeconfig={Path.Combine(node.Ovs.Folder, "missing")}"];
        var others = command.Where(word => word.Split('=')[0] is not ("--kubernetes" or "--cluster-store"));
        Assert.Contains("is left as it is", node.Namespace.Run([.. others, .. implied]), StringComparison.Ordinal);

        node.Namespace.Run(command);
        Assert.Equal((false, false), await MarksAsync());

        async Task<(bool HasBridge, bool HasCondition)> MarksAsync()
        {
            var status = (await lab.Api.GetAsync(NodeObject.Resource, null, node.Lab.Name, default)).Status;
            return (status?.Capacity?.ContainsKey("ovs-cni.network.kubevirt.io/br-fabric") == true,
                status?.Conditions?.Any(condition => condition.Type == "NetworkUnavailable") == true);
        }
    });
}
