using Fabric.Kubernetes;
using Fabric.Messages;
using static Fabric.Simulation.PoolWorld;

namespace Fabric.Simulation;

/// <summary>Pools and claims under random faults. <see cref="PoolWorld"/> checks that no address ever has two pods.</summary>
[Trait("Feature", "ip-pools")]
public sealed class PoolSimulationTests
{
    [Fact]
    public void Pods_move_while_agents_store_and_API_fail() =>
        Seeds.RunParallel(nameof(Pods_move_while_agents_store_and_API_fail), 100, run => new Churn(run).Play());

    [Fact]
    public void Blocks_and_claims_survive_a_restored_or_lost_store() => Seeds.RunParallel(nameof(Blocks_and_claims_survive_a_restored_or_lost_store), 50, run =>
    {
        var world = new PoolWorld(run, shape => shape with
        {
            LosesEvents = true, RemovalAfter = null, Store = run.Random.Pick([StoreKind.Contract, StoreKind.Kubernetes]),
            NewStreams = shape.NewStreams with { Catalog = ClusterEvents.Catalog },
        });
        var store = world.Cluster.Store;
        List<Action> losses = [() => store.Delete(1), store.BackUp()];
        PutPools(world);
        var moved = world.Start("db-0", 2, "db", OfStatefulSet);
        losses.Add(store.BackUp());
        world.Stop(moved);
        var stopped = world.Start("db-1", 2, "db", OfStatefulSet);
        world.Stop(stopped);
        Sandbox[] running = [world.Start("db-0", 0, "db", OfStatefulSet), world.Start("a", 0, "web"), world.Start("b", 1, "web")];
        world.AwaitReachable(running);
        // One node is down, and the others may crash before they have saved their replicas.
        running[0].Machine.StaysDown = true;
        foreach (var machine in world.Cluster.Machines.Where(machine => machine.StaysDown || run.Random.Chance(0.5)))
            machine.CrashAgent(TimeSpan.FromSeconds(3));

        store.IsDown = true;
        world.Pass(2);
        run.Random.Pick([.. losses])();
        store.IsDown = false;

        Sandbox[] added = [world.Schedule("c", 2, "web"), world.Schedule("db-2", 2, "db", OfStatefulSet), world.Schedule("db-1", 1, "db", OfStatefulSet)];
        world.Await(() =>
        {
            Assert.Null(world.WhyNotReachable(running));
            world.Finish(() => Task.WhenAll(added.Where(pod => !pod.IsUp).Select(pod => pod.AddAsync())));
            return world.WhyNotReachable(added);
        });
        running[0].Machine.PowerOn();
        world.AwaitReachable([.. running, .. added]);
        Assert.Equal(stopped.Addresses, added[2].Addresses);
    });

    private static void PutPools(PoolWorld world)
    {
        world.PutPool("web", Subnets(1, 5));
        world.PutPool("db", Subnets(2, 3), "allocation: Persistent");
        world.AwaitStatus("podippools", "db", "Available");
    }

    /// <summary>Deletes pods by force and recreates them elsewhere, with late DELs.</summary>
    private sealed class Churn(SimulationRun run)
    {
        private static readonly string[] s_names = ["db-0", "db-1", "web0", "web1", "web2", "web3"];

        private readonly PoolWorld _world = new(run, shape => shape);
        private readonly SortedDictionary<string, Sandbox> _wanted = new(StringComparer.Ordinal);
        private readonly Dictionary<string, string> _fixed = [];

        public void Play()
        {
            var troubles = new ClusterTroubles(run, _world.Cluster, _world.Operator);
            PutPools(_world);
            Array.ForEach(s_names, Move);
            troubles.Break();
            _world.Kubernetes.Break();
            for (var left = run.Random.Between(4, 16); left > 0; left--)
            {
                troubles.Next();
                _world.Kubernetes.IsDown = run.Random.Chance(0.15);
                if (run.Random.Chance(0.3))
                    _world.Kubernetes.BreakWatches(run.Random.Pick<ApiFault?>([null, ApiFault.Expired, ApiFault.Unreachable]));
                Move(run.Random.Pick(s_names));
                Move(run.Random.Pick(s_names[..2]));
                _world.Pass(run.Random.Pick([0, 2, 10, 40]));
            }
            troubles.Heal();
            _world.Kubernetes.Heal();
            _world.Finish(() => Task.WhenAll(_world.Operator.SettleAsync()));
            _world.Await(() => ClusterAudit.WhyNotInStep(_world.Cluster));
            Array.ForEach([.. s_names.Where(name => _wanted[name].Machine.IsDecommissioned)], Move);
            _world.Await(() => _world.WhyNotReachable([.. _wanted.Values]));
            DeleteAll();
        }

        private void DeleteAll()
        {
            _world.Await(() => s_names[..2].All(name => _world.Find("podipclaims", name) is not null), "the claims have objects");
            _wanted.Clear();
            foreach (var name in s_names)
            {
                _world.Kubernetes.Delete("", "v1", "pods", name);
                _world.Delete("podipclaims", name);
            }
            _world.Delete("podippools", "web");
            _world.Delete("podippools", "db");
            _world.Await(() => (_world.Find("podippools", "web") ?? _world.Find("podippools", "db"))?["status"]?.ToJsonString());
        }

        private void Move(string name)
        {
            var node = _world.Cluster.Machines.IndexOf(run.Random.Pick([.. _world.Cluster.Present]));
            var isFixed = name.StartsWith("db", StringComparison.Ordinal);
            var sandbox = _wanted[name] = _world.Schedule(name, node, isFixed ? "db" : "web", isFixed ? OfStatefulSet : "");
            _ = run.Loop.Run(() => KeepRunningAsync(sandbox, isFixed));
        }

        private async Task KeepRunningAsync(Sandbox sandbox, bool isFixed)
        {
            for (var name = sandbox.Pod.Name; _wanted.GetValueOrDefault(name) == sandbox; await PauseAsync())
            {
                if (sandbox.IsUp || !await sandbox.DelAsync() || !await sandbox.AddAsync() || _wanted.GetValueOrDefault(name) != sandbox)
                    continue;
                Assert.StartsWith(isFixed ? "10.60.2." : "10.60.1.", sandbox.Addresses, StringComparison.Ordinal);
                if (isFixed && !_fixed.TryAdd(name, sandbox.Addresses))
                    Assert.Equal(_fixed[name], sandbox.Addresses);
            }
            while (!sandbox.Machine.IsDecommissioned && !await sandbox.DelAsync())
                await PauseAsync();
            sandbox.State.Namespace.IsGone = true;
        }

        private Task PauseAsync() => Task.Delay(run.Random.UpTo(TimeSpan.FromSeconds(8)), run.Loop.Time);
    }
}
