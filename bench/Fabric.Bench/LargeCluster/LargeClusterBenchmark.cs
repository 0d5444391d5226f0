using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Fabric.Bench;

/// <summary>What a <see cref="LargeCluster"/> costs its real agents and its API server, and how fast it reacts.</summary>
internal sealed class LargeClusterBenchmark(Results results, LargeCluster cluster, int rounds)
{
    private const int Allowed = 0, Denied = 1, Relabelled = 2;

    /// <summary>How many other pods change their label with each one that is measured.</summary>
    private const int OtherChanges = 4;

    private static readonly TimeSpan Often = TimeSpan.FromMilliseconds(5);

    /// <summary>The manual's <c>agent.minReadySeconds</c> for large clusters.</summary>
    private static readonly TimeSpan MinReady = Scale.Seconds(30);

    /// <summary>By then an agent has noticed what has happened, and released the memory that it needed meanwhile.</summary>
    private TimeSpan Settled => Scale.Seconds(Math.Min(75, rounds * 5));

    private readonly Random _random = new(1);

    private (string Role, FabricNode Node)[] Agents => [("the leader", cluster.Leader), ("its successor", cluster.Member), ("a client", cluster.Client)];

    public static async Task RunAsync(Results results, int[] sizes, int rounds)
    {
        if (KubernetesCluster.Missing is { } missing)
        {
            Results.Progress($"cluster: skipped, {missing}");
            return;
        }
        foreach (var nodes in sizes)
        {
            await using var cluster = new LargeCluster(new ClusterLayout(nodes));
            await cluster.StartAsync();
            await new LargeClusterBenchmark(results, cluster, rounds).MeasureAsync();
        }
    }

    private async Task MeasureAsync()
    {
        await JoinAsync();
        cluster.Server.Apply(ObjectManifests.Policy(KubernetesCluster.Namespace, "server", ClusterLayout.AppName(0), "allowed", ClusterLayout.TeamName(0)));
        var (server, address) = cluster.ControlPlane.AddPod(cluster.Client, "server", ClusterLayout.AppName(0));
        using var traffic = new DatagramStream(server, address, cluster.ControlPlane.AddPod(cluster.Leader, "allowed", "allowed").Sandbox,
            cluster.ControlPlane.AddPod(cluster.Member, "denied", "denied").Sandbox, cluster.ControlPlane.AddPod(cluster.Leader, "relabelled", "denied").Sandbox);
        cluster.StandIns.Subscribe(LargeCluster.AddressOf(cluster.Member));
        await Waiting.UntilAsync(() => traffic.ReceivedFrom(Allowed) > 0 && cluster.StandIns.AreServed, "all subscriptions are served");
        traffic.IsPaused = true;
        await RestAsync();
        traffic.IsPaused = false;
        await RelabelAsync(traffic);
        await DisturbAsync(traffic, "the leader is killed", FailOverAsync);
        await DisturbAsync(traffic, "the agents restart", RestartAgentsAsync);
        await DisturbAsync(traffic, "the API server restarts", RestartServerAsync);
    }

    private async Task JoinAsync()
    {
        Results.Progress("  the stand-ins join");
        cluster.StandIns.AddNodes();
        var joined = await Waiting.UntilAsync(
            () => cluster.ReachesAll(cluster.Leader) && cluster.ReachesAll(cluster.Member), "all nodes have joined", TimeSpan.FromSeconds(1));
        Add("all join at once, until the members reach all", "s", joined.TotalSeconds);
        await Task.Delay(Scale.Seconds(10));
        cluster.Client.LaunchAgent();
        await Waiting.UntilAsync(() => cluster.ReachesAll(cluster.Client), "the new node reaches all", TimeSpan.FromMilliseconds(500));
        Add("a new node, from its start until it reaches all", "s", Stopwatch.GetElapsedTime(cluster.Client.Agent.StartedAt).TotalSeconds, 10);
        Add("  its processor time for that", "s", cluster.Client.Agent.ProcessorTime.TotalSeconds);
        await ReadyAsync(cluster.Client);
    }

    private async Task RestAsync()
    {
        var rest = Scale.Seconds(rounds * 5);
        // On a slow machine, the leader and its successor may still be listing the pods.
        var quiet = Scale.Seconds(10);
        await Waiting.UntilAsync(() => !cluster.Audit.HasListedSince(DateTimeOffset.UtcNow - quiet), "all lists are read", quiet / 2);
        Results.Progress($"  at rest for {(Settled + rest).TotalSeconds:0} s");
        await Task.Delay(Settled);
        var (since, before) = (DateTimeOffset.UtcNow, Agents.Select(agent => agent.Node.Agent.ProcessorTime).ToArray());
        await Task.Delay(rest);
        foreach (var (index, (role, node)) in Agents.Index())
        {
            cluster.ControlPlane.MemoryOf(node).Report(results, Measure($"{role} at rest"), since, node == cluster.Client ? 300 : 600);
            Add("  processor time at rest", "ms/s", (node.Agent.ProcessorTime - before[index]).TotalMilliseconds / rest.TotalSeconds);
            Add("  connections with other agents", "", LargeCluster.ConnectionsOf(node));
        }
        var rates = Agents.Select(agent => cluster.Audit.RateOf(cluster.NameOf(agent.Node), since)).ToArray();
        // The measured member is a control member, which renews its slot more often than most.
        Add("requests at rest, if all were like these", "/s", rates[0] + rates[1] * (StandIns.Slots - 1) + rates[2] * (cluster.Layout.Nodes - StandIns.Slots), 200);
    }

    private async Task RelabelAsync(DatagramStream traffic)
    {
        var samples = new Samples();
        for (var round = 0; round < rounds * 2; round++)
        {
            cluster.StandIns.SubscribeForNewPod(LargeCluster.AddressOf(cluster.Member), _random.Next(cluster.Layout.Nodes));
            foreach (var pod in Enumerable.Range(0, OtherChanges).Select(_ => _random.Next(cluster.Layout.Pods)))
                await cluster.LabelAsync(ClusterLayout.NamespaceOf(pod / ClusterLayout.PodsPerApp), ClusterLayout.PodName(pod), ClusterLayout.AppName(pod));
            samples.Add(await AllowAsync(traffic));
            await DenyAsync(traffic);
        }
        Add("a label changes, until another node enforces it", "ms", samples.Median.TotalMilliseconds);
        Add("  p99", "ms", samples.P99.TotalMilliseconds, 1000);
    }

    private async Task<TimeSpan> AllowAsync(DatagramStream traffic)
    {
        var (began, before) = (Stopwatch.GetTimestamp(), traffic.ReceivedFrom(Relabelled));
        await cluster.LabelAsync(KubernetesCluster.Namespace, "relabelled", "allowed");
        await Waiting.UntilAsync(() => traffic.ReceivedFrom(Relabelled) > before, "the pod is allowed", Often);
        return Stopwatch.GetElapsedTime(began);
    }

    /// <summary>Returns when the allowed pod's datagrams have arrived for a while without the relabelled one's.</summary>
    private async Task DenyAsync(DatagramStream traffic)
    {
        const int Without = 20;
        await cluster.LabelAsync(KubernetesCluster.Namespace, "relabelled", "denied");
        var (relabelled, allowed) = (-1L, 0L);
        await Waiting.UntilAsync(() =>
        {
            if (traffic.ReceivedFrom(Relabelled) != relabelled)
                (relabelled, allowed) = (traffic.ReceivedFrom(Relabelled), traffic.ReceivedFrom(Allowed));
            return traffic.ReceivedFrom(Allowed) > allowed + Without;
        }, "the pod is denied", Often);
    }

    private async Task DisturbAsync(DatagramStream traffic, string what, Func<Task> disturb)
    {
        Results.Progress($"  {what}");
        var (since, lost, passed) = (DateTimeOffset.UtcNow, await traffic.CountLostAsync(Allowed), traffic.ReceivedFrom(Denied));
        await disturb();
        await Waiting.UntilAsync(() => cluster.StandIns.AreServed, "all subscriptions are served again");
        await AllowAsync(traffic);
        await DenyAsync(traffic);
        lost = await traffic.CountLostAsync(Allowed) - lost;
        Add($"{what}: allowed packets lost", "", lost, 0);
        if (lost > 0)
            Array.ForEach([cluster.Leader, cluster.Client], node => Results.Progress($"  {cluster.NameOf(node)} has dropped: {LargeCluster.DropsOf(node)}"));
        Add("  denied packets that passed", "", traffic.ReceivedFrom(Denied) - passed, 0);
        Add("  lists of all pods by the client", "", cluster.Audit.ListsOfAllPods(cluster.NameOf(cluster.Client), since), 0);
        Add("  by the leader and its successor", "", Agents.SkipLast(1).Sum(agent => cluster.Audit.ListsOfAllPods(cluster.NameOf(agent.Node), since)), 0);
    }

    private async Task FailOverAsync()
    {
        cluster.Leader.KillAgent();
        var served = await Waiting.UntilAsync(() => cluster.StandIns.Leader == LargeCluster.AddressOf(cluster.Member) && cluster.StandIns.AreServed,
            "the next leader serves all members");
        Add("the leader is killed, until all members are served", "s", served.TotalSeconds, 10);
        cluster.Leader.LaunchAgent();
        await ReadyAsync(cluster.Leader);
        await Task.Delay(Scale.Seconds(20));
    }

    private async Task RestartAgentsAsync()
    {
        foreach (var (_, node) in Agents.Reverse())
        {
            var version = JournalVersion();
            node.Agent.Terminate();
            node.LaunchAgent();
            var ready = await ReadyAsync(node);
            if (node == cluster.Client)
                Add("a client restarts, until it is ready", "s", ready.TotalSeconds);
            await Task.Delay(MinReady);
            if (node == cluster.Client)
                Add("  what its restart sends to each agent", "kB", ReadJournals($"watch=true&timeoutSeconds=2&resourceVersion={version}").Length / 1000.0, 4);
        }
    }

    private string JournalVersion() => $"{JsonNode.Parse(ReadJournals("limit=1"))!["metadata"]!["resourceVersion"]}";

    private string ReadJournals(string query) =>
        cluster.Server.Kubectl("get", "--raw", $"/apis/fabric.cni.dev/v1alpha1/namespaces/fabric-system/journals?{query}");

    private async Task RestartServerAsync()
    {
        cluster.Server.Kill();
        cluster.Server.Restart();
        await Task.Delay(Settled);
    }

    /// <summary>Asks rarely, because the processors are busy.</summary>
    private static Task<TimeSpan> ReadyAsync(FabricNode node) => Waiting.UntilAsync(() => node.IsReady, "the agent is ready", TimeSpan.FromMilliseconds(250));

    private string Measure(string what) => what.StartsWith(' ') ? what : $"{cluster.Layout.Nodes:n0} nodes: {what}";

    private void Add(string what, string unit, double got, double? goal = null) => results.Add(new ResultRow(Measure(what), unit, got, null, null, "", goal));
}
