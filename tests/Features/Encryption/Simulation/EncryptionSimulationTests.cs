using System.Runtime.CompilerServices;
using Fabric.Contracts;
using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Routing;

namespace Fabric.Simulation;

[Trait("Feature", "encryption")]
public sealed class EncryptionSimulationTests
{
    private static readonly EncryptionMode[] s_modes = Enum.GetValues<EncryptionMode>();

    [Fact]
    [Trait("Tier", "release")]
    public void No_packet_is_lost_while_encryption_is_switched_and_keys_rotate_among_crashes_and_partitions() => Play(6, (world, run) =>
    {
        var routing = run.Random.Pick(Enum.GetValues<RoutingMode>());
        foreach (var machine in world.Cluster.Machines)
            machine.RoutingMode = routing;
        world.RollOut(EncryptionMode.Off);
        world.Settle(EncryptionMode.Off);
        var mode = run.Random.Pick([EncryptionMode.On, EncryptionMode.Strict]);
        world.RollOut(mode, hasFailures: true);
        world.Settle(mode);

        world.Allowed = [Delivery.Encrypted];
        for (var left = 4; left > 0; left--)
        {
            EncryptionWorld.RequestRotation(world.Cluster, run.Random, run.Random.Chance(0.5) ? null : run.Random.Pick(world.Cluster.Machines));
            world.Disturb();
        }
        world.Settle(mode);

        world.Allowed = [Delivery.Encrypted, Delivery.Plaintext];
        world.RollOut(EncryptionMode.Off, hasFailures: true);
        world.Settle(EncryptionMode.Off);
    });

    [Fact]
    public void Every_packet_arrives_encrypted_while_a_cluster_becomes_strict_node_by_node_and_is_rolled_back() => Play(2, (world, _) =>
    {
        SwitchOn(world, EncryptionMode.On);
        foreach (var mode in (EncryptionMode[])[EncryptionMode.Strict, EncryptionMode.On])
        {
            foreach (var machine in world.Cluster.Machines)
            {
                machine.Encryption = machine.Encryption with { Mode = mode };
                machine.CrashAgent(TimeSpan.FromSeconds(5));
                world.Await(() => machine.WireGuard.Setup.IsStrict == (mode == EncryptionMode.Strict) ? null : $"{machine.Spec.Name} keeps its mode");
            }
            world.Settle(mode);
        }
    });

    [Fact]
    public void A_key_is_replaced_at_its_age_but_stays_while_a_peer_without_an_agent_uses_it() => Play(2, (world, run) =>
    {
        var (rotating, stopped) = (world.Cluster.Machines[0], world.Cluster.Machines[1]);
        rotating.Encryption = rotating.Encryption with { KeyLifetime = TimeSpan.FromMinutes(10) };
        SwitchOn(world, EncryptionMode.Strict);
        var first = rotating.WireGuard.Setup.Keys[0];

        stopped.CrashAgent(TimeSpan.FromMinutes(16));
        world.Watch(TimeSpan.FromMinutes(15));
        run.Check(rotating.WireGuard.Setup.Keys is [var old, _] && old == first, "the old key stays beside the new one");

        world.Await(() => world.Keys().Contains(first.Key.PublicKey) ? "the old key stays" : null);
    });

    [Fact]
    public void A_blocked_port_delays_a_change_and_loses_nothing() => Play(2, (world, run) =>
    {
        var blocked = world.Cluster.Network.BlockedPorts;
        blocked.UnionWith(Enumerable.Range(EncryptionOptions.DefaultPort, 4));
        world.Allowed = [Delivery.Plaintext];
        world.RollOut(EncryptionMode.Strict);
        world.Watch(TimeSpan.FromMinutes(2));

        // The first keys of two nodes meet on the last port.
        blocked.Remove(EncryptionOptions.DefaultPort + 3);
        SwitchOn(world, EncryptionMode.Strict);
        var first = world.Keys();
        EncryptionWorld.RequestRotation(world.Cluster, run.Random, null);
        world.Watch(TimeSpan.FromMinutes(6));
        run.Check(world.Keys().Length == 6, "each node has both keys");

        blocked.Clear();
        world.Settle(EncryptionMode.Strict);
        run.Check(!world.Keys().Intersect(first).Any(), "all keys are new");
    });

    [Fact]
    public void A_rebooted_node_keeps_its_key_and_refuses_plaintext_before_it_has_a_flow_and_without_the_store() => Play(3, (world, run) =>
    {
        SwitchOn(world, EncryptionMode.Strict);
        var (machine, keys) = (world.Cluster.Machines[0], world.Keys());
        world.Cluster.Store.Partition(machine.Spec.Name);
        machine.Step = _ => run.Check(machine.Switch.Flows.Count == 0 || machine.WireGuard.Setup.IsStrict, "no flow comes before strict mode");

        machine.Reboot(lostWrites: 0, reusesInodes: false);

        run.Check(run.Loop.RunUntil(() => machine.Switch.Flows.Count > 0, TimeSpan.FromMinutes(1)), "the flows return");
        world.Watch(TimeSpan.FromSeconds(10));
        run.Check(world.Keys().SequenceEqual(keys), "the keys are the same");
    });

    [Fact]
    public void An_agent_that_is_killed_before_it_sees_a_handshake_encrypts_before_its_peers_refuse_plaintext() => Play(3, (world, run) =>
    {
        world.Settle(EncryptionMode.Off);
        var machine = world.Cluster.Machines[0];
        world.RollOut(EncryptionMode.Strict);
        run.Check(run.Loop.RunUntil(HasUnusedHandshake, TimeSpan.FromMinutes(1)), "a handshake succeeds");

        machine.CrashAgent(TimeSpan.FromSeconds(1));

        world.Settle(EncryptionMode.Strict);

        bool HasUnusedHandshake() => machine.WireGuard.Setup.Sessions is { Length: 2 } all
            && all.Any(session => !session.IsActive && machine.WireGuard.Read().Sessions[session.Keys].LastHandshake is not null);
    });

    [Fact]
    [Trait("Tier", "release")]
    public void Pods_get_the_direct_MTU_when_encryption_ends_while_their_node_returns_to_direct_routing() => Play(6, (world, run) =>
    {
        foreach (var machine in world.Cluster.Machines)
            machine.RoutingMode = RoutingMode.Hybrid;
        SwitchOn(world, EncryptionMode.On);
        world.Allowed = [Delivery.Encrypted, Delivery.Plaintext];
        var slow = run.Random.Pick(world.Cluster.Machines);
        world.RollOut(EncryptionMode.Off);
        run.Check(run.Loop.RunUntil(() => slow.Agent.Core?.Fold.State.Bridge.Configured?.DirectMtuBytes is not null, TimeSpan.FromMinutes(1)), "it routes");

        slow.CrashAgent(TimeSpan.FromMinutes(5));

        world.Watch(TimeSpan.FromMinutes(5));
        world.Settle(EncryptionMode.Off);
    });

    [Fact]
    public void A_reinstalled_node_with_the_same_name_gets_a_new_key_and_no_plaintext() => Play(3, (world, run) =>
    {
        SwitchOn(world, EncryptionMode.Strict);
        var machine = world.Cluster.Machines[2];
        var old = machine.WireGuard.Setup.Keys[0].Key;

        machine.Reinstall();

        // The model counts what a machine without an agent would send, although its bridge has no flows yet.
        world.Allowed = [Delivery.Encrypted, Delivery.Lost, Delivery.RefusedPlaintext];
        world.Await(() => EncryptionWorld.Deliveries(world.Cluster).All(d => d.Delivery == Delivery.Encrypted) ? null : "a node is cut off");
        run.Check(!world.Cluster.Machines.SelectMany(m => m.WireGuard.Setup.Sessions).Any(session => session.PeerKey == old), "the old key is refused");
    });

    [Fact]
    public void A_removed_node_is_shut_out_at_once() => Play(3, (world, run) =>
    {
        SwitchOn(world, EncryptionMode.Strict);
        var gone = world.Cluster.Machines[2];
        gone.CrashAgent(TimeSpan.FromHours(1));
        run.Loop.RunFor(TimeSpan.FromSeconds(30));

        var remover = new ClusterOperator(run, world.Cluster);
        // The operator may ask the stopped agent.
        for (var left = 20; left > 0 && world.Cluster.Ledger.Members.ContainsKey(gone.Spec.Name); left--)
        {
            remover.Remove(gone, isForced: true);
            run.Loop.RunFor(TimeSpan.FromSeconds(1));
        }

        run.Check(EncryptionWorld.Deliveries(world.Cluster).All(d => d.Delivery == (d.From == gone || d.To == gone ? Delivery.Lost : Delivery.Encrypted)),
            "only the removed node is cut off");
    });

    [Fact]
    [Trait("Tier", "all")]
    public void Keys_and_MTUs_follow_the_mode_after_any_failure() => Seeds.RunParallel(
        $"{nameof(EncryptionSimulationTests)}.{nameof(Keys_and_MTUs_follow_the_mode_after_any_failure)}", 20, run => new FeatureScenario(run).Play(new Workload()));

    private static void Play(int seeds, Action<EncryptionWorld, SimulationRun> play, [CallerMemberName] string name = "") =>
        Seeds.RunParallel($"{nameof(EncryptionSimulationTests)}.{name}", seeds, run => play(new EncryptionWorld(run), run));

    private static void SwitchOn(EncryptionWorld world, EncryptionMode mode)
    {
        world.Allowed = [Delivery.Plaintext, Delivery.Encrypted];
        world.RollOut(mode);
        world.Settle(mode);
        world.Allowed = [Delivery.Encrypted];
    }

    private sealed class Workload : IFeatureWorkload
    {
        private EncryptionMode _mode;

        /// <summary>A rotation that is requested during another begins when that has deleted its old key.</summary>
        public TimeSpan Delay => WireGuardLayout.MaxHandshakeInterval;

        public void Change(FeatureScenario world)
        {
            if (world.Random.Chance(0.3))
            {
                EncryptionWorld.RequestRotation(world.Cluster, world.Random, null);
                return;
            }
            _mode = world.Random.Pick(s_modes);
            foreach (var machine in world.Cluster.Machines)
            {
                machine.Encryption = machine.Encryption with { Mode = _mode };
                machine.CrashAgent(TimeSpan.FromSeconds(1));
            }
        }

        public string? FindDifference(FeatureScenario world) => EncryptionWorld.FindDifference(world.Cluster, _mode);
    }
}
