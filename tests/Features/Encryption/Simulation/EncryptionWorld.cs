using Fabric.Contracts;
using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Messages;
using Fabric.Routing;

namespace Fabric.Simulation;

/// <summary>Three nodes with a pod each, whose encryption a test changes.</summary>
internal sealed class EncryptionWorld
{
    private const int ReducedMtu = 1390;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250), SettlingTimeout = TimeSpan.FromMinutes(12);

    private readonly SimulationRun _run;

    public EncryptionWorld(SimulationRun run)
    {
        _run = run;
        Cluster = new SimulatedCluster(run, 3, 0, ClusterShape.Draw(run, 3) with { RemovalAfter = null });
        run.Check(run.Loop.RunUntil(() => ClusterAudit.WhyNotInStep(Cluster) is null, SettlingTimeout), "the cluster settles");
        Task[] added = [.. Cluster.Runtimes.Select(runtime => run.Loop.Run(() => runtime.AddAsync(AttachmentId.Parse("pod/eth0"))))];
        run.Check(run.Loop.RunUntil(() => added.All(add => add.IsCompleted), SettlingTimeout), "pods are attached");
    }

    public SimulatedCluster Cluster { get; }

    /// <summary>What may become of tunnel packets. It is checked at every step.</summary>
    public Delivery[] Allowed { get; set; } = [Delivery.Plaintext, Delivery.Encrypted];

    public static IEnumerable<(SimulatedMachine From, SimulatedMachine To, Delivery Delivery)> Deliveries(SimulatedCluster cluster) =>
        from a in cluster.Present from b in cluster.Present where a != b select (a, b, a.WireGuard.Send(b.WireGuard));

    /// <summary>How the nodes differ from a cluster that has settled in one mode; null if they don't.</summary>
    public static string? FindDifference(SimulatedCluster cluster, EncryptionMode mode)
    {
        var isOn = mode != EncryptionMode.Off;
        foreach (var machine in cluster.Present)
        {
            var (setup, name) = (machine.WireGuard.Setup, machine.Spec.Name);
            var mtu = isOn ? ReducedMtu : MachineNetwork.MtuBytes - (machine.RoutingMode == RoutingMode.Tunnel ? MachineNetwork.VxlanBytes : 0);
            if (setup.IsStrict != (mode == EncryptionMode.Strict) || setup.Keys.Length != (isOn ? 1 : 0) || machine.KeyStore.Load().Length != setup.Keys.Length)
                return $"{name} has {setup.Keys.Length} keys, and is {(setup.IsStrict ? "" : "not ")}strict";
            if (setup.Sessions.Length != (isOn ? cluster.Present.Count() - 1 : 0))
                return $"{name} has {setup.Sessions.Length} sessions";
            if (machine.Kernel.Links.Values.FirstOrDefault(link => !link.IsForeign && link.Seen.MtuBytes != mtu) is { } other)
                return $"a pod on {name} has MTU {other.Seen.MtuBytes}, not {mtu}";
        }
        return Deliveries(cluster).Where(d => d.Delivery != (isOn ? Delivery.Encrypted : Delivery.Plaintext))
            .Select(d => $"a packet from {d.From.Spec.Name} to {d.To.Spec.Name} is {d.Delivery}").FirstOrDefault() ?? ClusterAudit.WhyNotReached(cluster);
    }

    /// <summary>Asks through some running agent. The request may be lost.</summary>
    public static void RequestRotation(SimulatedCluster cluster, SeededRandom random, SimulatedMachine? of)
    {
        if (random.Pick(cluster.Machines).Agent is { Process: { IsAlive: true } process, Cluster.Entities: { } entities })
            _ = process.Run(() => entities.Get(ClusterKeys.Stream).AskAsync(
                new ClusterKeys.Command.Rotate(of is null ? null : new NodeName(of.Spec.Name), "by a test"), default));
    }

    /// <summary>Restarts the agents one by one with another mode, among other failures.</summary>
    public void RollOut(EncryptionMode mode, bool hasFailures = false)
    {
        foreach (var machine in Cluster.Machines)
        {
            machine.Encryption = machine.Encryption with { Mode = mode };
            machine.CrashAgent(_run.Random.UpTo(TimeSpan.FromSeconds(5)));
            if (hasFailures)
                Disturb();
        }
    }

    /// <summary>Kills an agent, and perhaps cuts a node off from the store for a while.</summary>
    public void Disturb()
    {
        Watch(_run.Random.UpTo(TimeSpan.FromSeconds(3)));
        _run.Random.Pick(Cluster.Machines).CrashAgent(_run.Random.UpTo(TimeSpan.FromSeconds(_run.Random.Chance(0.15) ? 240 : 10)));
        var cut = _run.Random.Chance(0.4) ? _run.Random.Pick(Cluster.Machines).Spec.Name : null;
        if (cut is not null)
            Cluster.Store.Partition(cut);
        Watch(_run.Random.UpTo(TimeSpan.FromSeconds(30)));
        if (cut is not null)
            Cluster.Store.Reconnect(cut);
    }

    public void Settle(EncryptionMode mode) => Await(() => FindDifference(Cluster, mode));

    public void Await(Func<string?> findDifference)
    {
        for (var end = _run.Loop.Now + SettlingTimeout; findDifference() is not null && _run.Loop.Now < end;)
            Watch(TimeSpan.FromSeconds(2));
        _run.Check(findDifference() is null, $"the nodes settle, but {findDifference()}");
    }

    public void Watch(TimeSpan time)
    {
        for (var end = _run.Loop.Now + time; _run.Loop.Now < end; _run.Loop.RunFor(Step))
        {
            foreach (var (from, to, delivery) in Deliveries(Cluster).Where(d => !Allowed.Contains(d.Delivery)))
                _run.Check(false, $"packets are {string.Join(" or ", Allowed)}, but one from {from.Spec.Name} to {to.Spec.Name} is {delivery}");
        }
    }

    public PublicKey[] Keys() => [.. Cluster.Machines.SelectMany(machine => machine.WireGuard.Setup.Keys).Select(key => key.Key.PublicKey)];
}
