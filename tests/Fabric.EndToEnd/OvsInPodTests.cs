using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Its nodes have a network card with an address, as those of kind, and Open vSwitch comes from the manifest.</summary>
public sealed class OvsInPodLab : KubeletLab
{
    protected override string? Missing => base.Missing
        ?? (File.Exists(Shipped.OvsImage) ? null : "out/fabric-ovs-image.tar is not there (make image builds it)");

    public List<LabMachine> Machines { get; } = [];

    /// <summary>Ends Open vSwitch on all nodes; its DaemonSet starts it anew, by the template that it has now.</summary>
    public void ReplaceOvs() =>
        Cluster.Kubectl("delete", "pods", "--namespace=fabric-system", "--selector=app.kubernetes.io/name=fabric-ovs", "--timeout=90s");

    protected override ILabNode NewNode(LabUnderlay underlay)
    {
        Machines.Add(LabMachine.Create(underlay));
        return Machines[^1];
    }

    protected override void Load(LabContainerd runtime)
    {
        base.Load(runtime);
        runtime.Import(Shipped.OvsImage, Manifest.Read("fabric-ovs-in-pod.yaml").ImageOf("fabric-ovs"));
    }
}

/// <summary>The manifests that bring Open vSwitch along, on a cluster with real kubelets.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed class OvsInPodTests(OvsInPodLab lab) : IClassFixture<OvsInPodLab>
{
    private static readonly TimeSpan Restart = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task Open_vSwitch_in_a_pod_connects_the_pods_of_its_node() => lab.TestAsync(async () =>
    {
        lab.Install("fabric-ovs-in-pod.yaml");
        var pods = await lab.PodsAsync("web", "cache");
        AwaitPing(pods[0], pods[1]);
        AwaitPing(pods[2], pods[3]);
    });

    [SkippableFact]
    public Task On_nodes_like_those_of_kind_it_connects_the_pods_of_all_nodes_and_leaves_the_card_to_the_kernel() => lab.TestAsync(async () =>
    {
        var (here, there) = (lab.Machines[0], lab.Machines[1]);
        using var ping = RunningPing.Start(here.Namespace, there.Address.ToString(), "0.01");
        lab.Install("fabric-kind.yaml");
        // Those that another manifest has started stay as they are until then.
        lab.ReplaceOvs();
        var pods = await lab.PodsAsync("web");
        AwaitPing(pods[0], pods[1]);
        AwaitPing(pods[1], pods[0]);
        // These nodes have no kube-proxy, and their pods need none.
        var report = new Manual(lab.Cluster).Shell("fabric check");
        Assert.Matches(@"(?s)open-vswitch +passed.*full-mtu +passed.*services +passed", report);
        lab.ReplaceOvs();
        AwaitPing(pods[0], pods[1]);
        AwaitPing(pods[1], pods[0]);
        Assert.Matches(@"Max open files +(?!1024 )", lab.Cluster.Kubectl(
            "exec", "--namespace=fabric-system", "daemonset/fabric-ovs", "--container=ovs-vswitchd", "--", "cat", "/proc/1/limits"));

        lab.Kubelets[0].Shell("rm -r /run/openvswitch; mkdir /run/openvswitch");
        LabWait.Until(
            () => lab.Kubelets[0].Shell("ovs-ofctl -O OpenFlow15 dump-flows br-fabric 2>&1 || true").Contains(pods[0].Addresses[0], StringComparison.Ordinal),
            "Open vSwitch and the agent use the new directory", Restart);
        AwaitPing(pods[0], pods[1]);

        lab.Cluster.Kubectl("delete", "--namespace=fabric-system", "daemonset/fabric-ovs", "--cascade=foreground", "--timeout=90s");
        lab.Cluster.Kubectl("wait", "nodes", "--all", "--for=condition=NetworkUnavailable", "--timeout=90s");
        Assert.DoesNotContain("fabric-ovs", here.Namespace.Run("nft", "list", "tables"), StringComparison.Ordinal);
        Assert.Single(here.Namespace.Ip("-oneline", "address", "show", "to", here.Address.ToString()).Trim().Split('\n'));
        await ping.MustHaveLostNothingAsync();
    });

    private static void AwaitPing(LabSandbox from, LabSandbox to) =>
        LabWait.Until(() => from.Network!.Pings(to.Addresses[0]), $"{from.Name} reaches {to.Name}", Restart);
}
