using Fabric.Agent.Cluster;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>What seeds have found, as stories of their own.</summary>
public sealed class ClusterScenarioTests
{
    private const int SeedCount = 5;

    private static readonly TimeSpan Within = TimeSpan.FromMinutes(2);

    [Fact]
    public void A_node_whose_disk_is_full_while_a_peer_joins_reaches_it_once_there_is_room() =>
        Play(nameof(A_node_whose_disk_is_full_while_a_peer_joins_reaches_it_once_there_is_room), (run, cluster) =>
        {
            var (full, late) = (cluster.Machines[0], cluster.Machines[2]);
            late.PowerOff();
            run.Loop.RunFor(TimeSpan.FromSeconds(20));
            full.DiskIsDown = true;
            late.PowerOn();
            run.Loop.RunFor(TimeSpan.FromSeconds(30));
            run.Check(!full.Ledger.Tunnels.ContainsKey(late.Spec.Name), "the tunnel can't be journalled yet");
            full.DiskIsDown = false;
        });

    [Fact]
    public void A_freed_block_rests_for_the_quarantine_whatever_the_clocks_say() =>
        Play(nameof(A_freed_block_rests_for_the_quarantine_whatever_the_clocks_say), (run, cluster) =>
        {
            // The first holder's clock is two hours ahead or behind; the ledger sees to it that nothing is given too early.
            foreach (var machine in cluster.Machines)
                machine.StepClock(TimeSpan.FromHours(run.Random.Between(-2, 2)));
            run.Loop.RunFor(TimeSpan.FromSeconds(20));
            var replaced = cluster.Machines[2];
            for (var time = 0; time < 2; time++)
            {
                replaced.Reinstall();
                run.Loop.RunFor(TimeSpan.FromSeconds(30));
            }
            run.Check(cluster.Ledger.BlocksOf(replaced.Uid).IsEmpty, "three machines and two that were replaced have one block more than there is");
            var removals = new ClusterOperator(run, cluster).SettleAsync().ToArray();
            run.Check(run.Loop.RunUntil(() => Array.TrueForAll(removals, r => r.IsCompleted), Within), "the operator is heard");
        });

    [Fact]
    public void A_node_that_is_cut_off_for_longer_than_any_silence_may_last_keeps_its_pods_and_comes_back_with_its_block() =>
        Play(nameof(A_node_that_is_cut_off_for_longer_than_any_silence_may_last_keeps_its_pods_and_comes_back_with_its_block),
            (run, cluster) =>
            {
                run.Loop.RunFor(TimeSpan.FromSeconds(20));
                var cut = cluster.Machines[0];
                var block = cut.PodCidrs;
                Add(run, cluster, 0, "before/eth0");
                cluster.Store.Partition(cut.Spec.Name);
                run.Loop.RunFor(TimeSpan.FromSeconds(60));
                run.Check(!cluster.Ledger.Members.ContainsKey(cut.Spec.Name), "silence has removed it");
                Add(run, cluster, 0, "here/eth0");
                Add(run, cluster, 1, "there/eth0");
                cluster.Store.Reconnect(cut.Spec.Name);
                run.Loop.RunFor(TimeSpan.FromSeconds(20));
                run.Check(cut.PodCidrs.SequenceEqual(block), $"it has {string.Join(", ", block)} as before");
                foreach (var (machine, pod) in new[] { (0, "before/eth0"), (0, "here/eth0"), (1, "there/eth0") })
                    HostAudit.CheckForwards(run, cluster.Machines[machine], AttachmentId.Parse(pod));
            },
            shape => shape with { RemovalAfter = TimeSpan.FromSeconds(5), Quarantine = TimeSpan.FromSeconds(10) });

    [Fact]
    public void A_node_whose_block_was_given_away_while_it_was_cut_off_gets_another_one() =>
        Play(nameof(A_node_whose_block_was_given_away_while_it_was_cut_off_gets_another_one), (run, cluster) =>
        {
            run.Loop.RunFor(TimeSpan.FromSeconds(20));
            var (cut, replaced, clusterOperator) = (cluster.Machines[0], cluster.Machines[2], new ClusterOperator(run, cluster));
            var block = cut.PodCidrs;
            cluster.Store.Partition(cut.Spec.Name);
            // Whoever asks by way of the one that is cut off hears nothing.
            while (cluster.Ledger.BlocksOf(cut.Uid).Length > 0)
            {
                clusterOperator.Remove(cut, isForced: true);
                run.Loop.RunFor(TimeSpan.FromSeconds(5));
            }
            // Two that come in the place of one have the block that was free, and this one, when it has rested.
            for (var time = 0; time < 2; time++)
            {
                replaced.Reinstall();
                run.Loop.RunFor(TimeSpan.FromSeconds(60));
            }
            run.Check(block.All(c => cluster.Ledger.HolderOf(c.At(2)) is { } holder && holder != cut.Uid),
                $"{string.Join(", ", block)} is somebody else's now");
            Add(run, cluster, 0, "here/eth0");
            Add(run, cluster, 2, "there/eth0");
            cluster.Store.Reconnect(cut.Spec.Name);
            var removals = clusterOperator.SettleAsync().ToArray();
            run.Check(run.Loop.RunUntil(() => Array.TrueForAll(removals, r => r.IsCompleted), Within), "the operator is heard");
        });

    [Fact]
    public void A_node_in_the_place_of_another_that_leaves_and_returns_writes_under_a_new_incarnation() =>
        Play(nameof(A_node_in_the_place_of_another_that_leaves_and_returns_writes_under_a_new_incarnation), (run, cluster) =>
        {
            run.Loop.RunFor(TimeSpan.FromSeconds(20));
            var (machine, peer) = (cluster.Machines[2], cluster.Machines[0]);
            // The former node's lease had an incarnation that the new one's disk does not know.
            machine.Reinstall();
            run.Loop.RunFor(TimeSpan.FromSeconds(30));
            cluster.Ledger.Drained.Add(machine.Uid);
            Drain(peer, true);
            Drain(machine, true);
            // Once it has heard of that, it leaves for good when it stops.
            run.Loop.RunFor(TimeSpan.FromSeconds(1));
            var drained = machine.Agent;
            drained.Stop();
            run.Check(run.Loop.RunUntil(() => machine.Agent != drained, Within), "the agent is started again");
            // At once, before it has heard that it was removed. The ledger sees to it that no commit id is used twice.
            Drain(peer, false);

            void Drain(SimulatedMachine node, bool isDrained)
            {
                var name = new NodeName(node.Spec.Name);
                var asked = run.Loop.Run(async () =>
                {
                    while (machine.Agent.Cluster is not { } link
                        || await link.Operations.DrainAsync(name, isDrained, CancellationToken.None) is not OperationOutcome.Done)
                        await Task.Delay(TimeSpan.FromMilliseconds(1), run.Loop.Time);
                });
                run.Check(run.Loop.RunUntil(() => asked.IsCompleted, Within), $"{name} is {(isDrained ? "drained" : "undrained")}");
            }
        });

    [Fact]
    public void A_reinstalled_node_names_the_lease_that_it_waits_for() =>
        Play(nameof(A_reinstalled_node_names_the_lease_that_it_waits_for), (run, cluster) =>
        {
            run.Loop.RunFor(TimeSpan.FromSeconds(20));
            var machine = cluster.Machines[2];
            var expected = $"this node has no pod CIDR yet: the lease of node {machine.Spec.Name} with uid {machine.Uid} is still valid";

            machine.Reinstall();

            run.Check(run.Loop.RunUntil(() => machine.Agent.Core?.Readiness.Check().Reason?.StartsWith(expected, StringComparison.Ordinal) == true, Within),
                $"its readiness says: {expected}");
        });

    [Fact]
    public void An_upgrade_becomes_final_while_agents_are_killed() =>
        Play(nameof(An_upgrade_becomes_final_while_agents_are_killed), (run, cluster) =>
        {
            run.Loop.RunFor(TimeSpan.FromSeconds(20));
            Add(run, cluster, 0, "here/eth0");
            Add(run, cluster, 1, "there/eth0");
            foreach (var machine in cluster.Machines)
            {
                run.Check(cluster.Machines.All(m => m.Disk.Level == FormatLevel.OldestWritten), "nothing is final before the last one is upgraded");
                machine.Streams = cluster.Newest;
                machine.CrashAgent(TimeSpan.FromSeconds(1));
                run.Loop.RunFor(TimeSpan.FromSeconds(15));
            }
            for (var end = run.Loop.Now + Within; cluster.Machines.Any(m => m.Disk.Level < FormatLevel.Newest);)
            {
                run.Check(run.Loop.Now < end, $"the upgrade is final within {Within}");
                run.Random.Pick([.. cluster.Machines]).CrashAgent(TimeSpan.FromSeconds(1));
                run.Loop.RunFor(run.Random.UpTo(TimeSpan.FromSeconds(8)));
            }
            foreach (var (machine, pod) in new[] { (0, "here/eth0"), (1, "there/eth0") })
                HostAudit.CheckForwards(run, cluster.Machines[machine], AttachmentId.Parse(pod));
        },
        shape => shape with { FinalizeAfter = TimeSpan.FromSeconds(20) }, oldVersions: 3);

    private static void Add(SimulationRun run, SimulatedCluster cluster, int machine, string pod)
    {
        var added = run.Loop.Run(async () =>
        {
            while (!await cluster.Runtimes[machine].AddAsync(AttachmentId.Parse(pod)))
                await Task.Delay(TimeSpan.FromSeconds(1), run.Loop.Time);
        });
        run.Check(run.Loop.RunUntil(() => added.IsCompleted, Within), $"{pod} is attached to {cluster.Machines[machine].Spec.Name}");
    }

    private static void Play(
        string test, Action<SimulationRun, SimulatedCluster> story, Func<ClusterShape, ClusterShape>? change = null, int oldVersions = 0) =>
        Seeds.Run($"{nameof(ClusterScenarioTests)}.{test}", SeedCount, run =>
        {
            var shape = ClusterShape.Draw(run, 3) with { RemovalAfter = null };
            var cluster = new SimulatedCluster(run, 3, oldVersions, change?.Invoke(shape) ?? shape);
            story(run, cluster);
            string? reason = null;
            for (var end = run.Loop.Now + Within; (reason = WhyNotWhole(cluster)) is not null && run.Loop.Now < end;)
                run.Loop.RunFor(TimeSpan.FromSeconds(1));
            run.Check(reason is null, $"the cluster is in step, but {reason}");
        });

    private static string? WhyNotWhole(SimulatedCluster cluster) => ClusterAudit.WhyNotInStep(cluster) ?? ClusterAudit.WhyNotReached(cluster);
}
