using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.IpPools;
using static Fabric.Simulation.PoolWorld;

namespace Fabric.Simulation;

/// <summary>Fixed addresses, from the Persistent pool <c>db</c> with five IPv4 addresses.</summary>
[Trait("Feature", "ip-pools")]
public sealed class ClaimTests
{
    private const string Claims = "podipclaims";

    [Fact]
    public void A_pod_of_a_StatefulSet_keeps_its_addresses_and_MAC_and_moves_only_after_DEL() => Play(world =>
    {
        var (client, old) = (world.Start("client", 2, "other"), world.Start("db-0", 0, "db", OfStatefulSet));
        var identity = (old.Addresses, old.Mac);
        foreach (var node in (int[])[1, 1, 0])
        {
            var next = world.Schedule("db-0", node, "db", OfStatefulSet);
            world.MustRefuse(next, 11, $"is still bound to pod default/db-0 (uid {old.Pod.Uid}) on node {old.Machine.Spec.Name}");
            world.AwaitReachable(client, old);

            world.Finish(old.DelAsync);
            world.Add(next);
            // The kubelet repeats a DEL when it collects the sandbox.
            world.Finish(old.DelAsync);

            Assert.Equal(identity, (next.Addresses, next.Mac));
            world.AwaitStatus(Claims, "db-0", $"Bound: pod db-0 on node node-0{node}");
            world.AwaitReachable(client, old = next);
        }
    });

    [Fact]
    public void Pods_that_start_together_share_commits_and_each_binding_names_its_pod() => Play(world =>
    {
        Sandbox[] pods = [.. Enumerable.Range(0, 4).Select(i => world.Schedule($"db-{i}", 0, "db", OfStatefulSet))];
        world.Pass(5);
        world.Cluster.Store.Faults = new StoreFaults { SlowestWay = TimeSpan.FromMilliseconds(200) };
        var bindings = new List<EventEnvelope>();
        world.Cluster.Appended += append => bindings.AddRange(append.Events.Where(e => e.Event is IpPoolEvent.ClaimBound));

        world.Finish(() => Task.WhenAll(pods.Select(pod => pod.AddAsync())));

        world.AwaitReachable(pods);
        Assert.Equal(pods.Length, bindings.Count);
        Assert.InRange(bindings.DistinctBy(e => e.CommitId).Count(), 1, 2);
        Assert.All(bindings, e => Assert.Equal(((IpPoolEvent.ClaimBound)e.Event!).Pod.ToObjectRef(), e.ObjectRef));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Tier", "release")]
    public void A_silent_node_keeps_a_claim_until_it_is_tainted_or_removed(bool isTainted) => Play(world =>
    {
        var old = world.Start("db-0", 0, "db", OfStatefulSet);
        old.Machine.StaysDown = true;
        old.Machine.Agent.Crash();
        var next = world.Schedule("db-0", 1, "db", OfStatefulSet);
        world.Pass(180);
        world.MustRefuse(next, 11, "on node node-00");
        world.AwaitEvent("FabricAddressPending", "kubectl taint node node-00 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute");

        world.DeclaredDead.Add(old.Machine);
        if (isTainted)
            world.Kubernetes.Apply("{apiVersion: v1, kind: Node, metadata: {name: node-00}, spec: {taints: [{key: node.kubernetes.io/out-of-service, effect: NoExecute}]}}");
        else
            world.Operator.Remove(old.Machine, isForced: false);
        world.AwaitStatus(Claims, "db-0", "Reserved");
        Assert.Equal(old.Addresses, world.Add(next).Addresses);

        // The operator was wrong, and the old pod still runs.
        old.Machine.PowerOn();
        world.AwaitEvent("FabricAddressLost", "delete the pod");
        world.Await(() => !old.IsUp && old.Machine.Agent.Core!.Readiness.Check().IsReady, "the old pod is cut off");
        world.AwaitReachable(next, world.Start("client", 0, "other"));
    });

    [Fact]
    public void A_reinstalled_node_takes_over_its_claims_and_frees_those_whose_pods_are_gone() => Play(world =>
    {
        var (stays, moves) = (world.Start("db-0", 0, "db", OfStatefulSet), world.Start("db-1", 0, "db", OfStatefulSet));
        var addresses = (stays.Addresses, moves.Addresses);

        stays.Machine.Reinstall();
        var next = world.Schedule("db-1", 1, "db", OfStatefulSet);

        world.AwaitStatus(Claims, "db-1", "Reserved");
        world.AwaitStatus(Claims, "db-0", "Bound: pod db-0 on node node-00");
        world.Await(() => stays.Machine.Agent.Core?.Readiness.Check().IsReady == true, "the node is ready");
        var restarted = world.Add(world.NewSandbox(stays.Runtime, stays.Pod));
        Assert.Equal(addresses, (restarted.Addresses, world.Add(next).Addresses));
        world.AwaitReachable(restarted, next);
    });

    [Fact]
    public void A_new_sandbox_gets_its_addresses_from_a_full_pool_without_the_store() => Play(world =>
    {
        var first = Enumerable.Range(0, 5).Select(i => world.Start($"db-{i}", 0, "db", OfStatefulSet)).ToList()[0];
        world.MustRefuse(world.Schedule("db-5", 0, "db", OfStatefulSet), 100, "all IPv4 addresses of PodIPPool db are claimed");
        world.Cluster.Store.IsDown = true;

        var withoutDel = world.Add(world.NewSandbox(first.Runtime, first.Pod));
        world.Finish(withoutDel.DelAsync);
        world.Pass(20);
        var afterDel = world.Add(world.NewSandbox(first.Runtime, first.Pod));

        Assert.Equal([first.Addresses, first.Addresses], [withoutDel.Addresses, afterDel.Addresses]);
    });

    [Fact]
    public void A_claim_that_goes_with_its_owner_releases_its_addresses_once_its_pod_is_gone() => Play(world =>
    {
        var pod = world.Start("db-0", 0, "db", OfStatefulSet);
        world.AwaitStatus(Claims, "db-0", "Bound");
        Assert.Equal("db-uid", $"{world.Find(Claims, "db-0")!["metadata"]!["ownerReferences"]![0]!["uid"]}");
        world.PutClaim("next", "pool: db, addresses: [10.60.1.2]");

        // As the garbage collector does.
        world.Delete(Claims, "db-0");
        world.AwaitStatus(Claims, "db-0", "InUse");
        world.AwaitStatus(Claims, "next", "Pending: 10.60.1.2 can't be claimed from PodIPPool db: PodIPClaim default/db-0 has it");
        world.Stop(pod);

        world.AwaitStatus(Claims, "next", "Reserved");
        world.Await(() => world.Find(Claims, "db-0") is null, "the object goes");
    });

    [Fact]
    public void Pods_that_name_a_claim_get_it_one_after_another() => Play(world =>
    {
        var first = world.Schedule("a", 0, "db", Annotation("ip-claim", "mail"));
        world.MustRefuse(first, 11, "there is no PodIPClaim default/mail");
        world.PutClaim("mail", "pool: db, addresses: [10.60.1.5]");
        Assert.Equal("10.60.1.5 fd00:60:1::2", world.Add(first).Addresses);

        var second = world.Schedule("b", 1, "db", Annotation("ip-claim", "mail"));
        world.MustRefuse(second, 11, "is still bound to pod default/a");
        world.MustRefuse(world.Schedule("c", 1, "other", Annotation("ip-claim", "mail")), 7, "does not permit it");
        world.PutClaim("mail", "pool: db, addresses: [10.60.1.6]");
        world.AwaitStatus(Claims, "mail", "Immutable");
        world.Stop(first);

        Assert.Equal(first.Addresses, world.Add(second).Addresses);
    });

    [Fact]
    public void Another_pod_has_a_claim_only_while_it_runs() => Play(world =>
    {
        var job = world.Schedule("job", 0, "db", Annotation("addresses", "10.60.1.4"));
        world.MustRefuse(job, 7, "may not choose 10.60.1.4: create a PodIPClaim for it, or set spec.allowStaticAddresses of PodIPPool db to true");
        world.PutPool("db", Subnets(1, 3), "allocation: Persistent, allowStaticAddresses: true");
        world.Add(job);
        Assert.StartsWith("10.60.1.4 ", job.Addresses, StringComparison.Ordinal);
        world.AwaitStatus(Claims, "job", "Bound");

        world.Stop(job);

        world.AwaitStatus("podippools", "db", "0 of 5 IPv4 addresses");
        world.Await(() => world.Find(Claims, "job") is null, "the object goes");
    });

    [Fact]
    public void A_removed_node_that_returns_gets_back_the_claim_of_its_running_pod() => Play(world =>
    {
        var job = world.Start("job", 0, "db");
        world.AwaitStatus(Claims, "job", "Bound");
        job.Machine.StaysDown = true;
        job.Machine.Agent.Crash();
        world.Pass(180);
        world.Operator.Remove(job.Machine, isForced: false);
        world.Await(() => world.Find(Claims, "job") is null, "the claim is released");

        job.Machine.PowerOn();

        world.AwaitStatus(Claims, "job", "Bound");
        world.AwaitReachable(job, world.Start("client", 1, "other"));
        world.Stop(job);
        world.Await(() => world.Find(Claims, "job") is null, "the claim ends with its pod");
    });

    [Fact]
    public void The_next_pod_of_a_claim_gets_a_family_that_was_appended() => Play(world =>
    {
        world.PutPool("mail", "{cidr: 10.60.2.0/29}", "allocation: Persistent");
        world.Stop(world.Start("mail-0", 0, "mail", OfStatefulSet));

        world.PutPool("mail", Subnets(2, 3), "allocation: Persistent");
        world.Pass(5);

        Assert.Equal("10.60.2.2 fd00:60:2::2", world.Start("mail-0", 1, "mail", OfStatefulSet).Addresses);
    });

    [Fact]
    public void A_namespace_can_claim_only_from_a_pool_that_selects_it() => Play(world =>
    {
        world.PutPool("team", Subnets(2, 3), "allocation: Persistent, namespaceSelector: {matchLabels: {team: data}}");
        world.PutClaim("mail", "pool: team");
        world.AwaitStatus(Claims, "mail", "does not select the namespace default");

        world.Kubernetes.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {team: data}}}");

        world.AwaitStatus(Claims, "mail", "Reserved");
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_pod_waits_for_a_claim_whose_pool_is_missing(bool hasOtherPool) => Seeds.Run(nameof(A_pod_waits_for_a_claim_whose_pool_is_missing), 3, run =>
    {
        var world = new PoolWorld(run);
        if (hasOtherPool)
            world.PutPool("web", Subnets(2, 6));
        world.PutClaim("db-0", "pool: db, addresses: [10.60.1.5]");
        var pod = world.Schedule("db-0", 0, "db", OfStatefulSet);
        world.MustRefuse(pod, 11, "no PodIPPool db with spec.allocation Persistent is ready");
        world.Await(() => $"{world.Find(Claims, "db-0")!["status"]!["waiting"]?["pod"]}" == "db-0", "the claim shows its waiting pod");

        world.PutPool("db", Subnets(1, 3), "allocation: Persistent");

        Assert.Equal("10.60.1.5 fd00:60:1::2", world.Add(pod).Addresses);
        world.Await(() => world.Find(Claims, "db-0")!["status"]!["waiting"] is null, "no pod waits");
    });

    [Fact]
    public void A_restored_pod_waits_for_its_claim_which_its_new_StatefulSet_adopts() => Play(world =>
    {
        world.Kubernetes.Apply("""
            {apiVersion: v1, kind: Pod, metadata: {name: db-0, labels: {app: db, statefulset.kubernetes.io/pod-name: db-0}},
             spec: {nodeName: node-00, containers: [{name: main, image: none}]}}
            """);
        var uid = $"{world.Kubernetes.List("", "v1", "pods").Single()["metadata"]!["uid"]}";
        var pod = world.NewSandbox(world.Cluster.Runtimes[0], new("default", "db-0", uid));
        world.MustRefuse(pod, 11, "as during a restore");
        foreach (var (name, address) in new[] { ("db-0", "10.60.1.5"), ("db-1", "10.60.1.6") })
        {
            world.Kubernetes.Apply($$$"""
                {apiVersion: fabric.cni.dev/v1alpha1, kind: PodIPClaim, spec: {pool: db, addresses: [{{{address}}}]},
                 metadata: {name: {{{name}}}, annotations: {fabric.cni.dev/created-for: apps/v1/StatefulSet/db/old-uid}} }
                """);
        }
        Assert.StartsWith("10.60.1.5 ", world.Add(pod).Addresses, StringComparison.Ordinal);
        world.AwaitStatus(Claims, "db-1", "it has no owner until a pod of StatefulSet db uses a claim");
        var client = world.Start("client", 1, "other");

        world.Kubernetes.PutPod("db-0", "node-00", "db", OfStatefulSet);

        world.Await(() =>
        {
            Assert.Null(world.WhyNotReachable(pod, client));
            return $"{world.Find(Claims, "db-1")!["metadata"]!["ownerReferences"]?[0]?["uid"]}" == "db-uid";
        }, "the claim of an ordinal without a pod is adopted too");
    });

    [Fact]
    public void An_agent_unbinds_the_claims_of_stopped_pods_before_it_stops() => Play(world =>
    {
        var pods = Enumerable.Range(0, 5).Select(i => world.Start($"db-{i}", 0, "db", OfStatefulSet)).ToList();
        // The kubelet has not reported them as ended yet.
        pods[1..].ForEach(pod => world.Finish(pod.DelAsync));

        pods[0].Machine.StaysDown = true;
        pods[0].Machine.Agent.Stop();
        world.Pass(20);

        Assert.All(pods[1..], old => Assert.Equal(old.Addresses, world.Start(old.Pod.Name, 1, "db", OfStatefulSet).Addresses));
        world.MustRefuse(world.Schedule("db-0", 1, "db", OfStatefulSet), 11, "that node's agent is not running. Start the node or its agent. Only if");
    });

    [Fact]
    public void A_waiting_pod_gets_the_remedy_for_its_case_and_shows_in_the_claims_status() => Play(world =>
    {
        const string OfReplicaSet = "ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: mail-2, uid: mail-uid, controller: true}]";
        world.PutClaim("mail", "pool: db");
        world.Start("a", 0, "db", Annotation("ip-claim", "mail"));
        world.Start("db-0", 0, "db", OfStatefulSet);

        world.MustRefuse(world.Schedule("db-0", 1, "db", OfStatefulSet), 11, "that pod is deleted, but its sandbox is not removed yet");
        var next = world.Schedule("b", 1, "db", $"{Annotation("ip-claim", "mail")}, {OfReplicaSet}");
        world.MustRefuse(next, 11, "give it one replica and the strategy Recreate");

        world.AwaitStatus(Claims, "mail", "Bound: pod a on node node-00 has the addresses; pod b on node node-01 waits for them");
        world.Stop(next);
        world.Cluster.Machines[1].StaysDown = true;
        world.Cluster.Machines[1].Agent.Crash();
        world.Await(() => world.Kubernetes.List("fabric.cni.dev", "v1alpha1", Claims).All(c => c["status"]!["waiting"] is null), "the entries expire");
    });

    [Fact]
    public void A_deleted_pool_serves_its_claims_and_no_others() => Play(world =>
    {
        var old = world.Start("db-0", 0, "db", OfStatefulSet);
        world.AwaitStatus("podippools", "db", "1 of 5");
        world.Delete("podippools", "db");
        world.Stop(old);

        Assert.Equal(old.Addresses, world.Start("db-0", 1, "db", OfStatefulSet).Addresses);
        Assert.StartsWith("10.244.", world.Start("db-1", 1, "db", OfStatefulSet).Addresses, StringComparison.Ordinal);
        world.PutClaim("late", "pool: db");
        world.AwaitStatus(Claims, "late", "Pending: PodIPPool db is being deleted");
    });

    private static void Play(Action<PoolWorld> scenario, [CallerMemberName] string test = "") => Seeds.Run(test, 3, run =>
    {
        // Removal by time is silence too.
        var world = new PoolWorld(run, shape => shape with { RemovalAfter = TimeSpan.FromSeconds(30) });
        world.PutPool("db", Subnets(1, 3), "allocation: Persistent");
        scenario(world);
    });
}
