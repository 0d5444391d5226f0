using Fabric.Messages;
using Fabric.Routing;

namespace Fabric.Simulation;

[Trait("Feature", "bgp")]
[Trait("Feature", "routing")]
public sealed class RoutingSimulationTests
{
    private static readonly RoutingMode[] s_modes = Enum.GetValues<RoutingMode>();

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250), Settling = TimeSpan.FromMinutes(3);

    [Fact]
    public void Pods_reach_each_other_at_every_moment_while_modes_change_and_agents_crash_or_are_partitioned() => Seeds.RunParallel(
        $"{nameof(RoutingSimulationTests)}.{nameof(Pods_reach_each_other_at_every_moment_while_modes_change_and_agents_crash_or_are_partitioned)}", 8, run =>
        {
            var cluster = new SimulatedCluster(run, 3, 0, ClusterShape.Draw(run, 3) with { RemovalAfter = null });
            DrawNetwork(run.Random, cluster);
            run.Check(run.Loop.RunUntil(() => ClusterAudit.WhyNotInStep(cluster) is null, Settling), "the cluster settles");
            Task[] added = [.. cluster.Runtimes.Select(runtime => run.Loop.Run(() => runtime.AddAsync(AttachmentId.Parse("pod/eth0"))))];
            run.Check(run.Loop.RunUntil(() => added.All(add => add.IsCompleted), Settling) && cluster.Machines.All(m => ClusterAudit.PodsOf(m).Any()),
                "pods are attached");

            for (var left = 12; left > 0; left--)
            {
                var machine = run.Random.Pick(cluster.Machines);
                if (run.Random.Chance(0.7))
                    machine.RoutingMode = run.Random.Pick(s_modes);
                machine.CrashAgent(run.Random.UpTo(TimeSpan.FromSeconds(30)));
                var cut = run.Random.Chance(0.3) ? run.Random.Pick(cluster.Machines).Spec.Name : null;
                if (cut is not null)
                    cluster.Store.Partition(cut);
                Watch(run.Random.UpTo(TimeSpan.FromSeconds(40)), () => false);
                if (cut is not null)
                    cluster.Store.Reconnect(cut);
            }
            Watch(Settling, () => FindDifference(cluster) is null);
            run.Check(FindDifference(cluster) is null, $"the nodes follow their modes, but {FindDifference(cluster)}");

            void Watch(TimeSpan time, Func<bool> isDone)
            {
                for (var end = run.Loop.Now + time; run.Loop.Now < end && !isDone(); run.Loop.RunFor(Step))
                {
                    var fault = ClusterAudit.WhyNotReached(cluster);
                    run.Check(fault is null, $"no packet is lost, but {fault}");
                }
            }
        });

    [Fact]
    [Trait("Tier", "all")]
    public void Paths_and_MTUs_follow_the_modes_after_any_failure() => Seeds.RunParallel(
        $"{nameof(RoutingSimulationTests)}.{nameof(Paths_and_MTUs_follow_the_modes_after_any_failure)}", 30, run => new FeatureScenario(run).Play(new Workload()));

    private static void DrawNetwork(SeededRandom random, SimulatedCluster cluster)
    {
        foreach (var set in (HashSet<SimulatedMachine>[])[cluster.Network.BehindRouter, cluster.Network.SourceChecked])
        {
            set.Clear();
            set.UnionWith(cluster.Machines.Where(_ => random.Chance(0.15)));
        }
    }

    private static string? FindDifference(SimulatedCluster cluster)
    {
        var (walk, network) = (new PacketWalk(cluster.Machines), cluster.Network);
        var pods = cluster.Present.SelectMany(ClusterAudit.PodsOf).ToList();
        foreach (var (from, to) in pods.SelectMany(from => pods.Where(to => to.Machine != from.Machine && to.Address.IsV6 == from.Address.IsV6),
            (from, to) => (from, to)))
        {
            SimulatedMachine[] ends = [from.Machine, to.Machine];
            var isDirect = !ends.Any(network.SourceChecked.Contains) && ends.All(m => m.RoutingMode != RoutingMode.Tunnel)
                && (from.Machine.RoutingMode == RoutingMode.Native || !ends.Any(network.BehindRouter.Contains));
            if (walk.IsDirect(from, to) != isDirect)
                return $"the path from {from.Address} ({from.Machine.RoutingMode}) to {to.Address} ({to.Machine.RoutingMode}) is {(isDirect ? "not " : "")}direct";
        }
        return ClusterAudit.WhyNotReached(cluster) ?? cluster.Present.Select(FindDifference).FirstOrDefault(difference => difference is not null);
    }

    private static string? FindDifference(SimulatedMachine machine)
    {
        var isRouted = machine.RoutingMode != RoutingMode.Tunnel;
        var mtu = isRouted ? MachineNetwork.MtuBytes : MachineNetwork.MtuBytes - MachineNetwork.VxlanBytes;
        return machine.Kernel.AcceptsDirectPackets != isRouted ? $"the host of {machine.Spec.Name} is not set up for {machine.RoutingMode}"
            : machine.Kernel.Links.Values.Where(link => !link.IsForeign && link.Seen.MtuBytes != mtu)
                .Select(link => $"a pod on {machine.Spec.Name} has MTU {link.Seen.MtuBytes}, not {mtu}").FirstOrDefault();
    }

    private sealed class Workload : IFeatureWorkload
    {
        public void Change(FeatureScenario world)
        {
            DrawNetwork(world.Random, world.Cluster);
            foreach (var machine in world.Cluster.Present.Where(_ => world.Random.Chance(0.6)))
            {
                machine.RoutingMode = world.Random.Pick(s_modes);
                machine.CrashAgent(TimeSpan.FromSeconds(1));
            }
        }

        public string? FindDifference(FeatureScenario world) => RoutingSimulationTests.FindDifference(world.Cluster);
    }
}
