using System.Runtime.CompilerServices;
using Fabric.Agent.Cluster;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using static Fabric.Simulation.PoolWorld;

namespace Fabric.Simulation;

/// <summary>Pools with spec.allocation Blocks, and how pods get a pool. Blocks have four addresses here.</summary>
[Trait("Feature", "ip-pools")]
public sealed class BlockPoolTests
{
    private const string Pools = "podippools";

    [Fact]
    public void A_pod_that_is_restored_before_its_pool_waits_for_it_and_the_original_does_not() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 6));
        var original = world.Start("original", 0, "web");
        var recorded = $"web/{original.Pod.Uid}";
        world.Await(() => AssignedPool("original") == recorded, "the pod has its pool in an annotation");
        world.Finish(original.DelAsync);
        world.Delete("podippools", "web");
        world.Await(() => world.Find("podippools", "web") is null, "the pool is gone");
        Assert.StartsWith("10.244.", world.Add(world.NewSandbox(original.Runtime, original.Pod)).Addresses, StringComparison.Ordinal);
        world.Await(() => AssignedPool("original") is null, "the annotation is gone");

        var restored = world.Schedule("restored", 1, "web", Annotation("assigned-ip-pool", recorded));
        world.MustRefuse(restored, 11, "it was restored from a pod of PodIPPool web, which is not in effect");
        world.PutPool("web", Subnets(1, 6));

        Assert.StartsWith("10.60.1.", world.Add(restored).Addresses, StringComparison.Ordinal);
        world.Await(() => AssignedPool("restored") == $"web/{restored.Pod.Uid}", "the annotation is the new pod's");

        string? AssignedPool(string pod) => world.Kubernetes.List("", "v1", "pods").Select(o => o["metadata"]!).Single(meta => $"{meta["name"]}" == pod)
            ["annotations"]?["fabric.cni.dev/assigned-ip-pool"]?.ToString();
    });

    [Fact]
    public void A_node_takes_more_blocks_for_a_burst_of_pods_that_come_with_their_pool() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 6));
        var pods = Enumerable.Range(0, 11).Select(i => world.Schedule($"web{i}", 0, "web")).ToArray();

        world.Finish(() => Task.WhenAll(pods.Select(pod => pod.AddAsync())));

        Assert.All(pods, pod => Assert.Matches(@"^10\.60\.1\.\d+ fd00:60:1::", pod.State.Error ?? pod.Addresses));
        world.AwaitReachable(pods[0], pods[^1], world.Start("far", 1, "web"), world.Start("plain", 2, "other"));
    });

    [Fact]
    public void A_node_takes_its_next_block_ahead_and_uses_it_without_the_store() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 6));
        world.Start("a", 0, "web");
        world.Start("b", 0, "web");
        world.AwaitStatus(Pools, "web", "2 of 16 IPv4 blocks");
        world.Pass(5);

        world.Cluster.Store.IsDown = true;
        world.Cluster.Machines[0].CrashAgent(TimeSpan.FromSeconds(1));
        world.Pass(10);

        Assert.Equal("10.60.1.4 fd00:60:1::4", world.Start("c", 0, "web").Addresses);
        world.MustRefuse(world.Schedule("d", 1, "web"), 11, "waits for its address");
    });

    [Fact]
    public void A_full_pool_is_extended_while_the_leader_changes_and_no_block_has_two_owners() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 3));
        Sandbox[] pods = [world.Start("a", 0, "web"), world.Start("b", 1, "web"), world.Schedule("c", 2, "web")];
        world.MustRefuse(pods[2], 100, "2 of 2 blocks are assigned to nodes node-00, node-01; append a subnet");
        world.AwaitStatus(Pools, "web", "Full");

        world.PutPool("web", $"{Subnets(1, 3)}, {Subnets(2, 4)}");
        world.Cluster.Holder!.CrashAgent(TimeSpan.FromSeconds(20));
        world.Pass(30);

        Assert.Equal("10.60.2.2 fd00:60:2::2", world.Add(pods[2]).Addresses);
        world.AwaitReachable(pods);
    });

    [Fact]
    public void An_empty_block_returns_after_the_quarantine_of_its_addresses() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 2));
        world.Stop(world.Start("a", 0, "web"));
        var next = world.Schedule("b", 1, "web");

        world.Pass(50);
        world.MustRefuse(next, 100, "1 of 1 blocks are assigned to node node-00");
        world.Pass(20);

        world.AwaitReachable(world.Add(next), world.Start("plain", 0, "other"));
    });

    [Fact]
    public void A_pod_that_asks_for_an_unknown_or_forbidden_pool_gets_no_address() => Play(world =>
    {
        world.MustRefuse(world.Schedule("a", 0, "web", Annotation("ip-pool", "web")), 7, "there is no PodIPPool web");
        world.PutPool("web", Subnets(1, 6), "autoAssign: false");
        world.PutPool("team", Subnets(2, 6), "namespaceSelector: {matchLabels: {team: data}}");
        world.PutPool("rack", Subnets(3, 6), "nodeSelector: {matchLabels: {rack: r1}}");

        world.MustRefuse(world.Schedule("a", 0, "db", Annotation("ip-pool", "web")), 7, "its podSelector (app=web) does not select the pod");
        world.MustRefuse(world.Schedule("a", 0, "team", Annotation("ip-pool", "team")), 7, "does not select the namespace default");
        world.MustRefuse(world.Schedule("a", 0, "rack", Annotation("ip-pool", "rack")), 7, "does not select this node");
        Assert.StartsWith("10.244.", world.Start("b", 0, "web").Addresses, StringComparison.Ordinal);
        Assert.StartsWith("10.60.1.", world.Start("c", 0, "web", Annotation("ip-pool", "web")).Addresses, StringComparison.Ordinal);
    });

    [Fact]
    public void A_new_sandbox_gets_its_address_back_from_a_full_pool() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 2));
        var first = world.Start("a", 0, "web");

        Assert.Equal(first.Addresses, world.Add(world.NewSandbox(first.Runtime, first.Pod)).Addresses);
        Assert.False(first.IsUp);
    });

    [Fact]
    public void While_the_API_server_is_down_a_pod_that_may_need_a_pool_waits() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 6));
        var known = world.Start("a", 0, "web");
        world.Kubernetes.IsDown = true;
        world.Kubernetes.BreakWatches(ApiFault.Unreachable);
        world.Pass(1);
        var unknown = world.Schedule("b", 0, "web");

        world.Finish(known.DelAsync);
        Assert.StartsWith("10.60.1.", world.Add(world.NewSandbox(known.Runtime, known.Pod)).Addresses, StringComparison.Ordinal);
        world.MustRefuse(unknown, 11, "PodIPPool web may apply");
        known.Machine.CrashAgent(TimeSpan.FromSeconds(1));
        world.Pass(10);
        world.MustRefuse(unknown, 11, "PodIPPool web may apply");
    });

    [Fact]
    public void A_pod_is_told_of_a_pool_that_its_node_could_not_know() => Play(world =>
    {
        var pod = world.Schedule("a", 0, "web");
        world.Pass(5);
        world.Kubernetes.IsDown = true;
        world.Kubernetes.BreakWatches(ApiFault.Unreachable);
        world.Pass(1);
        world.PutPool("web", Subnets(1, 6));
        world.Add(pod);

        world.Kubernetes.Heal();

        world.AwaitEvent("FabricPoolIgnored", "did not get its PodIPPool");
    });

    [Fact]
    public void A_pod_that_overtakes_its_pool_gets_it_or_is_told() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 6), milliseconds: 0);

        if (!world.Start("a", 0, "web").Addresses.StartsWith("10.60.1.", StringComparison.Ordinal))
            world.AwaitEvent("FabricPoolIgnored", "did not get its PodIPPool");
    });

    [Fact]
    public void A_pool_that_comes_after_its_pods_counts_them_until_they_are_recreated() => Play(world =>
    {
        Sandbox[] early = [world.Start("a", 0, "web"), world.Start("b", 2, "web"), world.Start("c", 2, "other")];
        world.Pass(5);

        world.PutPool("web", Subnets(1, 6));

        world.AwaitStatus(Pools, "web", "; 2 selected pods on nodes node-00, node-02 have other addresses: recreate them");
        world.AwaitEvent("FabricPoolIgnored", $"because it got {early[1].Addresses.Replace(" ", ", ", StringComparison.Ordinal)} before");
        Array.ForEach(early[..2], world.Stop);
        world.Start("a", 0, "web");
        world.Await(() => $"{world.Find(Pools, "web")!["status"]!["podsOutside"]}" == "0", "no pod is outside");
    });

    [Fact]
    public void The_highest_priority_wins_and_an_invalid_spec_names_its_field() => Play(world =>
    {
        world.Kubernetes.Apply("{apiVersion: fabric.cni.dev/v1alpha1, kind: PodIPPool, metadata: {name: all}, spec: {subnets: [{cidr: 10.60.9.0/24}]}}");
        world.PutPool("web", Subnets(1, 6), "priority: 1");
        Assert.Equal("10.60.1.2 fd00:60:1::2", world.Start("a", 0, "web").Addresses);
        Assert.Equal("10.60.9.2", world.Start("b", 0, "other").Addresses);

        foreach (var (cidr, text) in
            new[] { ("10.60.2.1/24", ".cidr must be"), ("10.60.2.0/31", ": 10.60.2.0/31 has no addresses"), ("10.60.1.0/24", ": 10.60.1.0/24 overlaps") })
        {
            world.PutPool("web", $"{Subnets(1, 6)}, {{cidr: {cidr}}}");
            world.AwaitStatus(Pools, "web", $"Invalid: spec.subnets[2]{text}");
        }
        Assert.StartsWith("10.60.1.", world.Start("c", 0, "web").Addresses, StringComparison.Ordinal);
    });

    [Fact]
    public void An_overflow_pool_replaces_only_the_family_that_is_full_and_the_node_stays_ready() => Play(world =>
    {
        world.PutPool("web", "{cidr: 10.60.1.0/24}", "overflow: true");
        world.AwaitStatus(Pools, "web", "Available");
        var pods = Enumerable.Range(0, 6).Select(i => world.Schedule($"web{i}", 0, "web")).ToArray();

        world.Finish(() => Task.WhenAll(pods.Select(pod => pod.AddAsync())));

        Assert.Equal(2, pods.Count(pod => pod.Addresses.StartsWith("10.60.1.", StringComparison.Ordinal)));
        Assert.All(pods, pod => Assert.Contains(" 2001:db8:", pod.Addresses, StringComparison.Ordinal));
        Assert.True(pods[0].Machine.Agent.Core!.Readiness.Check().IsReady);
        world.AwaitReachable([.. pods, world.Start("far", 1, "web")]);
        Assert.Equal([AddressPool.Id("fabric", isV6: false)], pods[0].Machine.Agent.Core!.ReadStatus().ExtensiblePools.AsEnumerable());
    });

    [Fact]
    public void A_pool_that_shrinks_stays_in_effect_and_a_deleted_one_takes_no_new_pods() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 6));
        var first = world.Start("a", 0, "web");

        world.PutPool("web", Subnets(1, 5));
        world.AwaitStatus(Pools, "web", "Immutable: a subnet can't be changed or removed: list 10.60.1.0/26");
        world.PutPool("web", Subnets(1, 6));
        world.AwaitStatus(Pools, "web", "Available");
        world.Delete(Pools, "web");
        world.AwaitStatus(Pools, "web", "InUse: the pool takes no new pods, and stays because it has blocks on node node-00");

        var second = world.Start("b", 1, "web");
        Assert.StartsWith("10.244.", second.Addresses, StringComparison.Ordinal);
        world.AwaitEvent("FabricPoolIgnored", "PodIPPool web selects this pod, but is being deleted");
        world.MustRefuse(world.Schedule("c", 1, "web", Annotation("ip-pool", "web")), 7, "is being deleted");
        world.AwaitReachable(first, second);
        world.Stop(first);
        world.Await(() => world.Find(Pools, "web") is null
            && !world.Cluster.Machines.Any(machine => machine.Switch.Texts.Any(flow => flow.Contains("10.60.", StringComparison.Ordinal))), "nothing is left");
    });

    [Fact]
    public void Whichever_range_comes_later_is_refused_for_an_overlap() => Play(world =>
    {
        world.Kubernetes.Apply("{apiVersion: fabric.cni.dev/v1alpha1, kind: AddressPool, metadata: {name: public}, spec: {addresses: [192.0.2.7]}}");
        world.PutPool("web", Subnets(1, 6));
        world.AwaitStatus(Pools, "web", "Available");
        (string Cidr, string Use)[] overlaps =
            [("10.244.0.0/16", "a cluster CIDR"), ("10.60.0.0/16", "PodIPPool web"), ("172.30.0.0/24", "'s address"), ("192.0.2.0/24", "AddressPool public")];
        foreach (var (cidr, use) in overlaps)
        {
            world.PutPool("bad", $"{{cidr: {cidr}}}");
            world.AwaitStatus(Pools, "bad", $"{use}: choose another subnet");
        }
        Assert.StartsWith("10.244.", world.Start("a", 0, "bad").Addresses, StringComparison.Ordinal);
        world.AwaitEvent("FabricPoolIgnored", "192.0.2.0/24 overlaps");

        world.Kubernetes.Apply("{apiVersion: fabric.cni.dev/v1alpha1, kind: AddressPool, metadata: {name: late}, spec: {addresses: [10.60.1.9]}}");
        world.AwaitStatus("addresspools", "late", "a subnet of PodIPPool web");
        var (agent, range) = (world.Cluster.Machines[0].Agent, new ClusterCidr(Cidr.Parse("10.60.0.0/16"), 24));
        world.Finish(() =>
            agent.Process.Run(async () => Assert.IsType<OperationOutcome.Refused>(await agent.Cluster!.Operations.AddCidrAsync(range, default))));
    });

    [Fact]
    public void An_invalid_or_overlapping_pool_is_refused() => Seeds.Run(nameof(An_invalid_or_overlapping_pool_is_refused), 3, run =>
    {
        var world = new PoolWorld(run);
        world.PutPool("web", "{cidr: 10.60.1.0/31}");
        world.AwaitStatus(Pools, "web", "Invalid");
        DependencyTests.PutApiServer(world, "10.70.0.10");
        foreach (var (name, cidr) in new[] { ("v4", "10.244.0.0/24"), ("v6", "2001:db8::/64"), ("api", "10.70.0.0/24") })
        {
            world.PutPool(name, $"{{cidr: '{cidr}'}}");
            world.AwaitStatus(Pools, name, "Overlaps");
        }
    });

    [Fact]
    public void A_virtual_network_takes_and_returns_further_blocks() => Seeds.Run(nameof(A_virtual_network_takes_and_returns_further_blocks), 3, run =>
    {
        var world = new PoolWorld(run, shape => shape with { FinalizeAfter = TimeSpan.Zero, RemovalAfter = null });
        var blue = new NetworkName("blue");
        world.Kubernetes.Put(blue, new NetworkSubnet(Cidr.Parse("10.9.0.0/27"), IpAddress.Parse("10.9.0.1"), [], 30));
        world.Pass(5);
        var pods = Enumerable.Range(0, 9).Select(i => world.Schedule($"blue{i}", i / 8, "blue")).ToArray();
        foreach (var pod in pods)
        {
            pod.State.Network = blue;
            world.Add(pod);
        }
        world.AwaitReachable(pods);
        Assert.Equal("10.9.0.0/30 10.9.0.4/30 10.9.0.8/30", Blocks());

        Array.ForEach(pods[1..7], world.Stop);

        world.Await(() => Blocks() == "10.9.0.0/30 10.9.0.8/30", "the middle block returns");
        world.AwaitReachable(pods[0], pods[7], pods[8]);

        string Blocks() => string.Join(' ', pods[8].Machine.Agent.Cluster!.Read().Networks[0].CidrsOf(pods[0].Machine.Uid));
    });

    private static void Play(Action<PoolWorld> scenario, [CallerMemberName] string test = "") => Seeds.Run(test, 3, run => scenario(new PoolWorld(run)));
}
