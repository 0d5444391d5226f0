namespace Fabric.EndToEnd;

[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class OvsCniUninstallTests(UninstallLab lab) : IClassFixture<UninstallLab>
{
    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Forced_it_takes_pods_ports_off_the_bridges_of_others_too() => lab.TestAsync(async () =>
    {
        using var node = lab.NewNode();
        node.Ovs.Vsctl("add-br", "br-other", "--", "set", "Bridge", "br-other", "datapath_type=netdev");
        await node.StartAsync();
        using var pod = await node.NewPod(extra: """{"type": "ovs", "bridge": "br-other"}""").AddAsync();
        var port = node.Ovs.Vsctl("list-ports", "br-other").Trim();
        Assert.NotEmpty(port);
        node.Agent!.Terminate();
        Assert.Contains($"port {port} removed from bridge br-other", UninstallTests.Uninstall(node, "--force"), StringComparison.Ordinal);
        Assert.Empty(node.Ovs.Vsctl("list-ports", "br-other").Trim());
        Assert.False(File.Exists($"/var/lib/cni/ovs-cni/cache/{pod.ContainerId}-eth0"), "ovs-cni's note of it is gone");
    });
}
