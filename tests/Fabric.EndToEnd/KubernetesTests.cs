using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using static Fabric.EndToEnd.NodeAdmin;

namespace Fabric.EndToEnd;

public sealed class NodeObjectsLab() : KubernetesLab(3, isStore: false, ("pod-cidr-source", "kubernetes"), ("startup-taint", KubernetesLab.StartupTaint));

/// <summary>Nodes whose Node objects say who they are, with real agents.</summary>
[Trait("Tier", "all")]
public sealed class KubernetesTests(NodeObjectsLab lab) : IClassFixture<NodeObjectsLab>
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [SkippableFact]
    public Task Nodes_have_the_pod_cidrs_and_addresses_of_their_node_objects() => lab.TestAsync(async () =>
    {
        foreach (var node in lab.Nodes)
        {
            var member = await MemberAsync(lab.First, node);
            Assert.Equal([KubernetesLab.PodCidrOf(node)], member!.PodCidrs.Select(c => c.ToString()));
            Assert.Equal([node.Lab.Address.ToString()], member.UnderlayAddresses.Select(a => a.ToString()));
        }
    });

    [SkippableFact]
    public Task Tunnels_move_to_the_address_that_a_node_object_gets_after_the_agents_start() => lab.TestAsync(async () =>
    {
        const string Later = "10.90.0.177";
        using var node = lab.NewNode();
        node.Namespace.Ip("address", "add", $"{Later}/24", "dev", node.Lab.UnderlayDevice);
        MovingLab.AddDefaultRoute(node);
        await NameAsync("");
        await node.StartAsync();
        Assert.Equal($"{node.Lab.Address}", (await node.StateAsync()).Bridge.Configured!.Vteps.Single().ToString());

        // As the controller of a cloud does, which asks that for the machine's addresses.
        await NameAsync($$"""{"type": "InternalIP", "address": "{{Later}}"}""");
        await LabWait.UntilAsync(
            async () => (await node.StateAsync()).Bridge.Configured!.Vteps.Single().ToString() == Later, "the tunnels end there", Long);
        var name = new NodeName(node.Lab.Name);
        await LabWait.UntilAsync(
            async () => (await lab.First.StateAsync()).Tunnels.TryGetValue(name, out var tunnel) && tunnel.Vteps.Any(v => $"{v}" == Later),
            "the other nodes send there", Long);
        await node.WaitUntilReadyAsync();
        using var here = await node.AddPodAsync();
        using var there = await lab.First.AddPodAsync();
        LabWait.Until(() => here.Pings(there.Address), "pods reach each other", Long);

        Task<NodeObject> NameAsync(string addresses) => lab.Api.PatchAsync(NodeObject.Resource, null, node.Lab.Name,
            new ApiPatch.Merge(System.Text.Encoding.UTF8.GetBytes($$$"""{"status": {"addresses": [{{{addresses}}}]}}""")), "status", default);
    });

    [SkippableFact]
    public Task The_network_is_available_and_the_startup_taint_gone_once_pods_can_be_attached() => lab.TestAsync(() => LabWait.UntilAsync(
        async () =>
        {
            var nodes = await lab.Api.ListAsync(NodeObject.Resource, ObjectQuery.All, 0, null, null, default);
            return nodes.Items.Where(n => lab.Nodes.Any(l => l.Lab.Name == n.Metadata.Name)).All(n =>
                (n.Spec!.Taints ?? []).All(t => t.Key != KubernetesLab.StartupTaint)
                && n.Status!.Conditions!.Value.Any(c => c is { Type: "NetworkUnavailable", Status: "False", Reason: "FabricIsUp" }));
        }, "conditions and taints", Long));

    [SkippableFact]
    public Task Each_node_says_of_itself_what_kubectl_shows() => lab.TestAsync(() => LabWait.UntilAsync(
        async () =>
        {
            var said = await lab.Api.ListAsync(NodeNetworkObject.Resource, ObjectQuery.All, 0, null, null, default);
            return lab.Nodes.All(n => said.Items.FirstOrDefault(o => o.Metadata.Name == n.Lab.Name) is { Status: { } status } o
                && o.Metadata.OwnerReferences is [{ Kind: "Node" }]
                && status.PodCIDRs is [var cidr] && cidr == KubernetesLab.PodCidrOf(n)
                && status.Vteps is [var vtep] && vtep == n.Lab.Address.ToString()
                && status.Conditions.Any(c => c is { Type: "Ready", Status: "True" }));
        }, "each node's NodeNetwork", Long));

    [SkippableFact]
    public Task Kubectl_shows_that_an_agent_is_dead_until_it_lives_again() => lab.TestAsync(async () =>
    {
        var node = lab.Third;
        node.Agent!.Kill();
        await LabWait.UntilAsync(async () => await ReadyAsync() is { Status: "Unknown", Reason: "AgentUnreachable" }, "others say so", Long);
        await node.StartAsync();
        await LabWait.UntilAsync(async () => await ReadyAsync() is { Status: "True", Reason: "PodsAttach" }, "it takes that back", Long);

        async Task<ObjectCondition> ReadyAsync() =>
            (await lab.Api.GetAsync(NodeNetworkObject.Resource, null, node.Lab.Name, default)).Status!.Conditions.Single(c => c.Type == "Ready");
    });

    [SkippableFact]
    public Task A_node_whose_object_is_deleted_is_removed_and_comes_back_with_the_next_object() => lab.TestAsync(async () =>
    {
        var left = lab.NewNode();
        try
        {
            await left.StartAsync();
            await WaitForStateAsync(lab.First, left, "up");
            await lab.Api.DeleteAsync(NodeObject.Resource, null, left.Lab.Name, null, default);
            await LabWait.UntilAsync(async () => await MemberAsync(lab.First, left) is null, "it is no member", Long);
            await LabWait.UntilAsync(
                async () => (await MeshAsync(lab.First)).Peers.All(p => p.Peer.Value != left.Lab.Name), "its tunnel is gone", Long);
            await LabWait.UntilAsync(
                async () => (await left.Call("STATUS").RunAsync()) is { Succeeded: false } status && status.Stdout.Contains("its Node object was deleted", StringComparison.Ordinal),
                "STATUS says why", Long);
            await lab.PutNodeAsync(left);
            await WaitForStateAsync(lab.First, left, "up");
            await left.WaitUntilReadyAsync();
        }
        finally
        {
            left.Dispose();
        }
    });

    [SkippableFact]
    public Task A_pod_that_lost_its_network_by_an_uninstallation_is_named_by_the_next_agent_until_it_is_deleted() => lab.TestAsync(async () =>
    {
        using var node = lab.NewNode();
        await node.StartAsync();
        using var pod = node.NewPod();
        await lab.PutPodAsync(node, "survivor");
        pod.CniArgs = "K8S_POD_NAMESPACE=default;K8S_POD_NAME=survivor";
        await pod.AddAsync();
        await lab.Api.PatchAsync(PodObject.Resource, "default", "survivor", new ApiPatch.Merge(System.Text.Encoding.UTF8.GetBytes(
            $$$"""{"status":{"phase":"Running","podIP":"{{{pod.Address}}}"}}""")), "status", default);
        node.Agent!.Terminate();
        Assert.Contains("--force disconnects these pods: default/survivor", UninstallTests.Uninstall(node, "--force"), StringComparison.Ordinal);

        await node.StartAsync();
        await LabWait.UntilAsync(async () => await LeftBehindAsync() is { Message: var message } && message!.Contains("default/survivor", StringComparison.Ordinal),
            "the NodeNetwork names it", Long);
        Assert.Contains("default/survivor", node.Log, StringComparison.Ordinal);
        await lab.Api.DeleteAsync(PodObject.Resource, "default", "survivor", null, default);
        await LabWait.UntilAsync(async () => await LeftBehindAsync() is null, "nothing is said any more", Long);

        async Task<ObjectCondition?> LeftBehindAsync() =>
            (await lab.Api.GetAsync(NodeNetworkObject.Resource, null, node.Lab.Name, default)).Status!.Conditions.SingleOrDefault(c => c.Type == "PodsLeftBehind");
    });

    [SkippableFact]
    public Task An_agent_that_starts_while_the_api_is_away_is_a_member_again_and_attaches_from_its_journal() => lab.TestAsync(async () =>
    {
        var node = lab.Second;
        var before = (await MemberAsync(lab.First, node))!.Incarnation;
        lab.Way.SetDown(true);
        try
        {
            await node.CrashAndRestartAsync();
            using var pod = await node.AddPodAsync();
            Assert.StartsWith(KubernetesLab.PodCidrOf(node)[..^4], pod.Address, StringComparison.Ordinal);
            // The cluster's store is another one here, and answers.
            await LabWait.UntilAsync(async () => await MemberAsync(lab.First, node) is { State: "up" } now && now.Incarnation > before,
                "it is a member again without the API", Long);
        }
        finally
        {
            lab.Way.SetDown(false);
        }
        await WaitForStateAsync(lab.First, node, "up");
    });
}
