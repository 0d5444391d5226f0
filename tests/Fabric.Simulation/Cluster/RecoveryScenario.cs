using Fabric.Agent.Cluster;
using Fabric.Cluster;
using Fabric.Contracts;
using Fabric.Encryption;
using Fabric.History;
using Fabric.Messages;
using Fabric.Routing;

namespace Fabric.Simulation;

/// <summary>A cluster with all features on loses its store, while agents are down, read stale data or can't reach each other, and a new node joins.</summary>
internal sealed class RecoveryScenario
{
    private const int Size = 5;

    private static readonly TimeSpan RebuildTimeout = TimeSpan.FromSeconds(60), SettleTimeout = TimeSpan.FromMinutes(4), Step = TimeSpan.FromSeconds(0.5);
    private static readonly NetworkName Blue = new("blue");
    private static readonly ClusterCidr AddedRange = new(Cidr.Parse("10.245.0.0/27"), ClusterShape.NodePrefixLength);

    private readonly SimulationRun _run;
    private readonly SimulatedKubernetes _kubernetes;
    private readonly SimulatedCluster _cluster;
    private readonly List<SimulatedMachine> _joined = [];
    private readonly HashSet<SimulatedMachine> _withoutReplicas = [];
    private readonly List<(PacketWalk.Endpoint From, PacketWalk.Endpoint To)> _paths = [];
    private object[] _walked = [];
    private string? _balancerIps;

    public RecoveryScenario(SimulationRun run, StoreKind store)
    {
        (_run, _kubernetes) = (run, new SimulatedKubernetes(run));
        var shape = ClusterShape.Draw(run, Size, store);
        shape = shape with { RemovalAfter = null, LosesEvents = true, NewStreams = shape.NewStreams with { Catalog = ClusterEvents.Catalog } };
        _cluster = new SimulatedCluster(run, Size, 0, shape, _kubernetes);
        var routing = run.Random.Pick(Enum.GetValues<RoutingMode>());
        foreach (var machine in _cluster.Machines)
        {
            (machine.RoutingMode, machine.Encryption) = (routing, machine.Encryption with { Mode = EncryptionMode.On });
            Kill(machine);
        }
        new AgentContacts(run, _cluster).Begin();
    }

    private SeededRandom Random => _run.Random;

    private IEnumerable<SimulatedMachine> Running => _joined.Where(m => !m.StaysDown);

    public void Play()
    {
        // Not in the order of their names, in which an empty store would assign the blocks.
        var machines = _cluster.Machines.OrderBy(_ => Random.NextDouble()).ToArray();
        foreach (var machine in machines[..3])
            Join(machine);
        var restore = _cluster.Store.BackUp();
        // Its replicas stay as old as the backup.
        if (Random.Chance(0.3))
            Kill(machines[0]);
        UseFeatures(machines[1]);
        Join(machines[3]);
        AttachToBlue(machines[3]);
        Watch(TimeSpan.FromSeconds(20));
        _balancerIps = BalancerIps();
        _paths.AddRange(Paths(Running));

        var witness = machines[1];
        for (var left = Random.Between(1, 2); left > 0; left--)
        {
            _withoutReplicas.ExceptWith(Running);
            if (machines[Random.Between(1, 3)] is var drawn && !_withoutReplicas.Contains(drawn))
                witness = drawn;
            LoseStore(restore, witness, newcomer: machines[4]);
        }

        _cluster.Network.Separated.Clear();
        _joined.ForEach(machine => machine.PowerOn());
        Join(machines[4]);
        AttachToBlue(machines[4]);
        Await(SettleTimeout, () => WhyNotRebuilt() ?? WhyNotReached(Paths(_joined)) ?? WhyNotAnnounced() ?? WhyNoHistory());
    }

    /// <summary>Nodes renew their long leases once a minute, which is longer than the leader waits before it moves their addresses.</summary>
    public void DeleteLeases()
    {
        foreach (var machine in _cluster.Machines[..2])
            Join(machine);
        UseFeatures(_joined[0]);
        Watch(TimeSpan.FromSeconds(20));
        foreach (var lease in _joined.Select(m => $"node/{m.Spec.Name}").Append("singleton"))
            _cluster.Store.DeleteLease(lease);
        _run.Check(!_run.Loop.RunUntil(() => WhyNotAnnounced() is not null, TimeSpan.FromSeconds(70)), "the virtual IPs stay");
    }

    private void UseFeatures(SimulatedMachine machine)
    {
        _kubernetes.PutPool();
        _kubernetes.PutServices();
        _kubernetes.Delete("", "v1", "services", "web-4");
        _kubernetes.Apply("""
            {apiVersion: fabric.cni.dev/v1alpha1, kind: EgressAddress, metadata: {name: out}, spec: {namespaceSelector: {}, podSelector: {}}}
            ---
            {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web},
              spec: {podSelector: {}, policyTypes: [Ingress], ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}, {ipBlock: {cidr: "2001:db8::/32"}}]}]}}
            """);
        var operations = machine.Agent.Cluster!.Operations;
        var subnet = new NetworkSubnet(Cidr.Parse("10.9.0.0/26"), IpAddress.Parse("10.9.0.1"), [], 29);
        _ = machine.Agent.Process.Run(async () => _run.Check(await operations.AddCidrAsync(AddedRange, default) is OperationOutcome.Done
            && await operations.CreateNetworkAsync(Blue, null, [subnet], isRouted: false, default) is OperationOutcome.Done, "the commands succeed"));
        // Only an object can admit pods to the network.
        _kubernetes.Put(Blue, subnet);
        AttachToBlue(machine);
        Await(SettleTimeout, () => _kubernetes.WhyNotServed() ?? WhyNotAnnounced());
    }

    /// <param name="witness">A node with current replicas, whose agent runs afterwards.</param>
    private void LoseStore(Action restore, SimulatedMachine witness, SimulatedMachine newcomer)
    {
        var store = _cluster.Store;
        var killed = Random.Pick([0, 0.3, 1]);
        foreach (var machine in Running.Where(_ => Random.Chance(killed)).ToList())
            Kill(machine);
        // As after an upgrade from a release without replicas.
        foreach (var machine in _joined.Where(m => m.StaysDown && m != witness && Random.Chance(0.15)))
        {
            machine.Checkpoints = new MemoryCheckpoints();
            _withoutReplicas.Add(machine);
        }
        if (Random.Chance(0.3))
            store.Stale.Add(Random.Pick(_cluster.Machines).Spec.Name);
        if (Random.Chance(0.3) && _cluster.Network.Separated.Count == 0)
            _cluster.Network.Separated.UnionWith([witness, Random.Pick(_cluster.Machines)]);

        var deleted = Random.Pick([0, 0.3, 1]);
        _run.Loop.Note(deleted == 0 ? "the store is restored" : $"{deleted:P0} of the store is deleted");
        if (deleted == 0)
        {
            store.IsDown = true;
            Watch(TimeSpan.FromSeconds(1) + Random.UpTo(TimeSpan.FromSeconds(30)));
            restore();
            store.IsDown = false;
        }
        else
        {
            store.Delete(deleted);
        }

        // Nodes with old replicas, or none, may be the first to use the store.
        foreach (var machine in _joined.Append(newcomer).Where(_ => Random.Chance(0.3)))
            machine.PowerOn();
        Watch(Random.UpTo(TimeSpan.FromSeconds(25)));
        store.Stale.Clear();
        witness.PowerOn();
        Watch(TimeSpan.FromSeconds(10));
        Await(RebuildTimeout - TimeSpan.FromSeconds(10), WhyNotRebuilt);
    }

    private void Kill(SimulatedMachine machine)
    {
        _run.Loop.Note($"the agent of {machine.Spec.Name} stays down");
        machine.StaysDown = true;
        machine.Agent.Crash();
    }

    private void Join(SimulatedMachine machine)
    {
        machine.PowerOn();
        _joined.Add(machine);
        Attach(machine, $"web-{machine.Spec.Name}", null);
    }

    private void AttachToBlue(SimulatedMachine machine) => Attach(machine, $"blue-{machine.Spec.Name}", Blue);

    private void Attach(SimulatedMachine machine, string name, NetworkName? network)
    {
        var (runtime, attachment) = (_cluster.Runtimes[_cluster.Machines.IndexOf(machine)], AttachmentId.Parse($"{name}/eth0"));
        var pod = runtime.PodOf(attachment);
        (pod.Object, pod.Network) = (_kubernetes.PutPod(name, machine.Spec.Name, "web"), network);
        _ = _run.Loop.Run(async () =>
        {
            while (!await runtime.AddAsync(attachment))
                await Task.Delay(TimeSpan.FromSeconds(1), _run.Loop.Time);
        });
        Await(SettleTimeout, () => pod.IsAttached ? null : $"{name} is not attached");
        _kubernetes.ReportRunning(name, pod.Addresses);
    }

    /// <summary>All pairs of pod addresses of one network and family on these machines.</summary>
    private static List<(PacketWalk.Endpoint From, PacketWalk.Endpoint To)> Paths(IEnumerable<SimulatedMachine> machines)
    {
        var pods = from machine in machines
                   from port in machine.Ledger.Ports.Values
                   where port.IsReady
                   from address in port.Addresses
                   group new PacketWalk.Endpoint(machine, port.OfPort!.Value, machine.Kernel.Links[port.HostInterface].Seen.Mac, IpAddress.Parse(address))
                       by address[..4];
        return [.. pods.SelectMany(network => network.SelectMany(source => network.Where(target => target != source).Select(target => (source, target))))];
    }

    private string? WhyNotReached(List<(PacketWalk.Endpoint From, PacketWalk.Endpoint To)> paths)
    {
        var walk = new PacketWalk(_cluster.Machines);
        return paths.Select(p => (walk.WhyNotReached(p.From, p.To)
                ?? (p.From.Machine.WireGuard.Send(p.To.Machine.WireGuard) is not Delivery.Encrypted and var other ? $"it is {other}" : null)) is { } fault
            ? $"a packet from {p.From.Address} on {p.From.Machine.Spec.Name} to {p.To.Address} on {p.To.Machine.Spec.Name}: {fault}"
            : null).FirstOrDefault(fault => fault is not null);
    }

    private string? WhyNotRebuilt() => Running.Select(machine => (machine.Spec.Name, Fault: machine.Agent.Cluster?.Read() switch
    {
        null => "it does not run",
        { Reachable: false } status => string.Join("; ", status.Conditions),
        var status when _joined.Find(m => !status.Members.Any(v => v.Uid == m.Uid && v.PodCidrs.SequenceEqual(m.PodCidrs))) is { } lost =>
            $"{lost.Spec.Name} is no member with its pod CIDRs",
        var status when !status.ClusterCidrs.Any(c => c.Range == AddedRange) => "the added range is missing",
        { Networks: not [{ Allocations.Count: >= 2 }] } => "the virtual network or its blocks are missing",
        _ => machine.Agent.Core!.Readiness.Check() is { IsReady: false } readiness ? readiness.Reason : null,
    })).Where(node => node.Fault is not null).Select(node => $"on {node.Name}: {node.Fault}").FirstOrDefault();

    private string? WhyNotAnnounced() => _cluster.Network.Holders().Count(h => h.Count() == 1) is not 4 and var count ? $"{count} of 4 virtual IPs work" : null;

    private string? WhyNoHistory() => _joined
        .Where(m => PastMembers.ReadAsync(m.Disk, m.Disk.LastOrdering, default).Result is not { StopReason: null } past || past.State.Up.Count() != Size)
        .Select(m => $"the history of {m.Spec.Name} lacks members").FirstOrDefault();

    private string BalancerIps() => string.Join(' ', _kubernetes.ShownByService());

    private void Await(TimeSpan timeout, Func<string?> findDifference)
    {
        for (var end = _run.Loop.Now + timeout; findDifference() is { } difference; Watch(Step))
            _run.Check(_run.Loop.Now < end, $"the cluster recovers within {timeout}, but {difference}");
    }

    /// <summary>Lets time pass, and checks what must hold at every moment.</summary>
    private void Watch(TimeSpan time)
    {
        for (var end = _run.Loop.Now + time; _run.Loop.Now < end; _run.Loop.RunFor(Step))
        {
            // Walking the packets takes most of a run's time, so it is repeated only after a change.
            object[] datapaths = [.. _joined.SelectMany(m => m.Switch.Flows.Values.Append<object>(m.WireGuard.Setup)), _paths.Count];
            var lost = datapaths.SequenceEqual(_walked) ? null : WhyNotReached(_paths);
            _walked = datapaths;
            _run.Check(lost is null, $"running pods lose no packet, but {lost}");
            _run.Check(_balancerIps is null || _balancerIps == BalancerIps(), "Services keep their LoadBalancer IPs");
        }
    }
}
