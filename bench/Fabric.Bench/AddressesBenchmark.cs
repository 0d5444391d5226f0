using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Cluster;
using Fabric.Contracts;
using Fabric.Messages;
using Fabric.Simulation;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Bench;

/// <summary>What it takes to give addresses to Services, and how soon other nodes answer for those of a node that dies.</summary>
/// <remarks>
/// On one thread and a virtual clock. Real are the singletons and all that nodes do about such addresses; kernels and Open vSwitch are simulated.
/// </remarks>
internal static class AddressesBenchmark
{
    private static readonly int Nodes = Scale.Of(100, 5);

    private static readonly int[] Sizes = Scale.Of<int[]>([1_000, 10_000], [50]);

    private static readonly TimeSpan CallTime = TimeSpan.FromMilliseconds(2);

    public static Task RunAsync(Results results)
    {
        foreach (var services in Sizes)
            Choose(results, services);
        // The first run compiles the code.
        Give(new Results(), Sizes[0]);
        foreach (var services in Sizes)
            Give(results, services);
        foreach (var addresses in Sizes)
            Move(results, addresses);
        return Task.CompletedTask;
    }

    /// <summary>The entity alone, in the cases where the lowest free address is not the answer.</summary>
    private static void Choose(Results results, int services)
    {
        var (entity, first) = (new ClusterAddresses(), IpAddress.Parse("198.18.0.0"));
        var empty = After(entity.Initial, [new ClusterAddresses.Command.SetPool("public", [new AddressRange(first, first.Plus((UInt128)(services - 1)))])]);
        var full = After(empty, Asking("web"));
        var resting = After(full, full.Allocations.Select(h => new ClusterAddresses.Command.ReleaseIp(h.Value[0].Owner, h.Key, "it is gone")));
        Measure("are made anew", resting, Asking("web").Reverse());
        Measure("take addresses that rest", resting, Asking("api"));
        Measure("share in pairs", empty, Asking("dns").Select((give, i) => give with { Sharing = new AddressSharing($"key-{i / 2}", [$"TCP/{i}"]) }));
        Measure("find the pool full", full, Asking("api"));

        IEnumerable<ClusterAddresses.Command.AllocateIp> Asking(string name) => Enumerable.Range(0, services)
            .Select(i => new ClusterAddresses.Command.AllocateIp(new AddressOwner("Service", "shop", $"{name}-{i}", $"uid-{name}-{i}"), false, ["public"]));

        ClusterAddresses.State After(ClusterAddresses.State from, IEnumerable<ICommand> commands) => commands.Aggregate(from, (state, command) =>
            entity.Decide(state, command, DateTimeOffset.UnixEpoch) is Decision.Accepted accepted ? accepted.Events.Aggregate(state, entity.Evolve) : state);

        void Measure(string what, ClusterAddresses.State from, IEnumerable<ICommand> commands) =>
            Add(results, $"{services:n0} Services {what}: processor time to decide", "ms", Spend(() => After(from, commands)).TotalMilliseconds);
    }

    private static void Give(Results results, int services)
    {
        var (loop, store, objects) = (new SimulatedLoop(1), new MemoryClusterStore(), new MadeUpAddresses(services));
        for (var i = 0; i < 3; i++)
        {
            var process = loop.Start($"node-{i}");
            new ScaleNode<CountingStore>(process.Run, new CountingStore(store, process.Time, CallTime), process.Time, i, follows: false)
            {
                AddressObjects = () => objects,
            }.Start();
        }
        var what = $"{services:n0} Services get addresses";
        var spent = Spend(() => Await(loop, () => objects.Served == services, what));
        Add(results, $"{what}: virtual time", "s", loop.Now.TotalSeconds);
        Add(results, $"{what}: processor time", "s", spent.TotalSeconds);
        loop.RunFor(TimeSpan.FromSeconds(5));
        objects.Add();
        Add(results, $"one more than {services:n0}: processor time", "ms",
            Spend(() => Await(loop, () => objects.Served == services + 1, "one more has an address")).TotalMilliseconds);
    }

    /// <summary>Of the whole process, because it does nothing else. The time on the wall depends on who else is on the machine.</summary>
    private static TimeSpan Spend(Action work)
    {
        var before = Environment.CpuUsage.TotalTime;
        work();
        return Environment.CpuUsage.TotalTime - before;
    }

    private static void Move(Results results, int addresses)
    {
        var (run, objects) = (new SimulationRun(1), new MadeUpAddresses(0));
        var shape = ClusterShape.Draw(run, Nodes) with
        {
            RemovalAfter = null, LeaseDuration = TimeSpan.FromSeconds(10), NewStreams = ClusterStreamSettings.Default,
            SnapshotEvery = HostOptions.DefaultSnapshotEvery,
        };
        var cluster = new SimulatedCluster(run, Nodes, 0, shape, overrides: services =>
            services.AddSingleton<IKubernetesLink>(objects).AddSingleton<Func<LeaderTerm, IAddressObjects?>>(_ => objects));
        new AgentContacts(run, cluster).Begin();
        // An address stays on its node, so the Services must not come before the nodes.
        Await(run.Loop, () => cluster.Machines.All(m => m.Agent.Core?.Readiness.Check().IsReady == true), $"{Nodes} nodes are ready");
        run.Loop.RunFor(TimeSpan.FromSeconds(2));
        for (var i = 0; i < addresses; i++)
            objects.Add();
        Await(run.Loop, () => objects.Served == addresses && cluster.Answers.WhyNotAnswered() is null, $"{Nodes} nodes answer for {addresses:n0} addresses");
        var dead = cluster.Machines.First(m => m != cluster.Holder);
        var (its, began) = (dead.Kernel.VirtualIps, run.Loop.Now);
        dead.PowerOff();
        while (cluster.Network.Holders() is var holders && !its.All(holders.Contains))
            run.Loop.RunFor(TimeSpan.FromMilliseconds(10));
        Add(results, $"a node dies, with {its.Length} of {addresses:n0} addresses: all elsewhere", "s", (run.Loop.Now - began).TotalSeconds);
    }

    private static void Await(SimulatedLoop loop, Func<bool> condition, string what)
    {
        for (var waited = 0; !condition(); waited++)
        {
            if (waited == 6_000)
                throw new InvalidOperationException($"{what}: not yet after 10 minutes of virtual time");
            loop.RunUntil(static () => false, TimeSpan.FromMilliseconds(100), long.MaxValue / 2);
            if (waited % 50 == 49)
                Results.Progress($"  {what}: not yet after {loop.Now.TotalSeconds:0} s of virtual time");
        }
    }

    private static void Add(Results results, string measure, string unit, double got) =>
        results.Add(new ResultRow(measure, unit, got, null, null, "", null));
}
