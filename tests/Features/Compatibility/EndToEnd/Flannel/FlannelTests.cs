using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A dual-stack cluster on its way from flannel. Its first node has moved already.</summary>
public sealed class FlannelLab : KubernetesLab
{
    public FlannelLab()
        : base(1, isStore: false, ("pod-cidr-source", "kubernetes"), ("flannel-peers", "on"), ("overlay-port", "8472"),
            ("cluster-cidr", "10.244.0.0/16,fd00:244::/48"))
    {
        HasIpv6Underlay = true;
    }

    protected override IEnumerable<string> PodCidrsOf(EndToEndNode node) => FlannelMachine.Describe(node.Lab).PodCidrs.Select(cidr => $"{cidr}");

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        node.Options["underlay-address"] = $"{node.Lab.Address},{node.Lab.AddressV6}";
        var annotations = new ApiPatch.Merge(FlannelMachine.Describe(node.Lab).Annotations);
        Task.Run(() => Api.PatchAsync(NodeObject.Resource, null, node.Lab.Name, annotations, null, default)).GetAwaiter().GetResult();
    }
}

/// <summary>The kernel's VXLAN devices play flannel's nodes.</summary>
[Trait("Feature", "compatibility")]
[Trait("Feature", "flannel")]
[Trait("Tier", "all")]
public sealed class FlannelTests(FlannelLab lab) : IClassFixture<FlannelLab>
{
    private const int Mtu = 1430, Port = 8080;

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task A_node_moves_to_Fabric_and_back_and_the_other_pods_keep_their_connections() => lab.TestAsync(async () =>
    {
        using EndToEndNode staying = lab.NewNode(), moving = lab.NewNode();
        using var old = new FlannelMachine(staying.Lab, [lab.First.Lab, moving.Lab]);
        using var pod = await lab.First.AddPodAsync(ipv6: true);
        await MustReachAsync(pod, old);
        using var connection = await OpenConnection.OpenAsync(old.Pod, pod.Namespace, pod.Address, Port);
        using var connectionV6 = await OpenConnection.OpenAsync(pod.Namespace, old.Pod, old.AddressV6, Port);

        using (var before = new FlannelMachine(moving.Lab, [lab.First.Lab, staying.Lab]))
        {
            await MustReachAsync(pod, before);
            var refused = moving.Launch();
            await LabWait.UntilAsync(() => Task.FromResult(refused.HasExited), "the agent ends", Long);
            Assert.Contains("ip link delete flannel.1; ip link delete flannel-v6.1; ip link delete cni0", moving.Log, StringComparison.Ordinal);
        }
        await moving.StartAsync();
        using (var moved = await moving.AddPodAsync(ipv6: true))
        {
            await MustReachAsync(moved, old);
            LabWait.Until(() => pod.Pings(moved.Address) && pod.Pings(moved.AddressV6), "the pods of the moved nodes reach each other", Long);
        }
        await Task.WhenAll(connection.MustWorkAsync(), connectionV6.MustWorkAsync());

        moving.Agent!.Kill();
        moving.Namespace.Run([Shipped.Agent, "uninstall",
            .. ((string[])["state-dir", "ovs-db", "cni-socket", "admin-socket"]).Select(name => $"--{name}={moving.Options[name]}")]);
        await LabWait.UntilAsync(async () =>
            (await FabricTool.RunAsync(lab.First, "node", "remove", moving.Lab.Name)).ExitCode == 0, "the node is removed", Long);
        using var after = new FlannelMachine(moving.Lab, [lab.First.Lab, staying.Lab]);
        await MustReachAsync(pod, after);
        await lab.First.CrashAndRestartAsync();
        await Task.WhenAll(connection.MustWorkAsync(), connectionV6.MustWorkAsync());
    });

    private static async Task MustReachAsync(Pod pod, FlannelMachine machine)
    {
        foreach (var (own, theirs) in ((string, string)[])[(pod.Address, machine.Address), (pod.AddressV6, machine.AddressV6)])
        {
            await LabWait.UntilAsync(() => Task.FromResult(pod.Pings(theirs, Mtu)), $"{theirs} answers a full-size packet", Long);
            machine.Pod.MustPing(own);
            machine.Pod.Run("ping", "-c", "1", "-w", "20", "-s", "4000", own);
        }
    }
}
