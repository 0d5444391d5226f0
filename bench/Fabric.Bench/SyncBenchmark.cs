using System.Diagnostics;
using System.Text;

namespace Fabric.Bench;

/// <summary>A node with 100 pods and one peer: at rest, and while 1,000 NetworkPolicies are created, as by a GitOps tool's first sync.</summary>
internal static class SyncBenchmark
{
    private const int Workloads = 10, OpenPort = 8080;

    private static readonly int s_pods = Scale.Of(100, 20), s_policies = Scale.Of(1_000, 100);

    /// <param name="rounds">The seconds at rest.</param>
    public static async Task RunAsync(Results results, int rounds)
    {
        if (KubernetesCluster.Missing is { } missing)
        {
            Results.Progress($"sync: skipped, {missing}");
            return;
        }
        using var node = new FabricNode();
        using var peer = node.AddPeer();
        await using var cluster = new KubernetesCluster(node.Underlay);
        cluster.Install();
        foreach (var (name, member) in new[] { ("first", node), ("second", peer) })
        {
            cluster.Register(member, name);
            member.StartAgent();
        }
        Results.Progress($"  adding pods: {s_pods}");
        var pods = Enumerable.Range(0, s_pods).Select(number => cluster.AddPod(node, $"pod-{number}", ClusterLayout.AppName(number))).ToArray();
        await MeasureRestAsync(results, node, peer, TimeSpan.FromSeconds(rounds));

        // Only the last policy lets the last workload reach itself at the open port.
        var (server, client) = (pods[Workloads - 1], pods[2 * Workloads - 1]);
        await CreatePoliciesAsync(cluster, ["""{"metadata": {"name": "isolation"}, "spec": {"podSelector": {}}}"""]);
        await Task.Delay(Scale.Seconds(5));
        using var traffic = new DatagramStream(server.Sandbox, server.Address, client.Sandbox);
        await MeasureSyncAsync(results, cluster, node, traffic);
    }

    private static async Task MeasureRestAsync(Results results, FabricNode node, FabricNode peer, TimeSpan rest)
    {
        Results.Progress("  at rest");
        await Task.Delay(Scale.Seconds(30));
        var (before, peerBefore) = (node.Agent.ProcessorTime, peer.Agent.ProcessorTime);
        await Task.Delay(rest);
        Add(results, $"an idle leader with {s_pods} pods", "% of a core", 100 * (node.Agent.ProcessorTime - before) / rest, 0.8);
        Add(results, "  its peer without pods", "% of a core", 100 * (peer.Agent.ProcessorTime - peerBefore) / rest);
    }

    private static async Task MeasureSyncAsync(Results results, KubernetesCluster cluster, FabricNode node, DatagramStream traffic)
    {
        using var sandboxes = new PodNamespaces();
        var sandbox = sandboxes.Take();
        cluster.CreatePod(node, "late", ClusterLayout.AppName(0));
        var (began, before) = (Stopwatch.GetTimestamp(), node.Agent.ProcessorTime);
        await CreatePoliciesAsync(cluster, Enumerable.Range(0, s_policies / 2).Select(Policy));
        var add = Task.Run(() => node.Cni.Add("late", sandbox));
        await CreatePoliciesAsync(cluster, Enumerable.Range(s_policies / 2, s_policies / 2 - 1).Select(Policy));
        if (traffic.ReceivedFrom(0) > 0)
            throw new InvalidOperationException("datagrams pass before their policy exists");
        await CreatePoliciesAsync(cluster, [Policy(s_policies - 1)]);
        var requests = Stopwatch.GetElapsedTime(began);
        var lag = await Waiting.UntilAsync(() => traffic.ReceivedFrom(0) > 0, "the last policy is in force", TimeSpan.FromMilliseconds(5));

        Add(results, $"{s_policies:n0} policies: the requests", "s", requests.TotalSeconds);
        Add(results, "  from the last request until it is enforced", "s", lag.TotalSeconds, 1);
        Add(results, "  the agent's processor time", "s", (node.Agent.ProcessorTime - before).TotalSeconds, 4);
        Add(results, "  an ADD halfway, of a pod that a tenth of them select", "ms", (await add).TotalMilliseconds);
    }

    private static string Policy(int number) => $$$"""
        {"metadata": {"name": "policy-{{{number}}}"}, "spec": {"podSelector": {"matchLabels": {"app": "{{{ClusterLayout.AppName(number)}}}"}},
          "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "{{{ClusterLayout.AppName(number / Workloads)}}}"}} }],
            "ports": [{"protocol": "UDP", "port": {{{(number == s_policies - 1 ? OpenPort : 10_000 + number)}}} }] }] } }
        """;

    /// <summary>Creates them one after the other, without the rate limit of Fabric's client.</summary>
    private static async Task CreatePoliciesAsync(KubernetesCluster cluster, IEnumerable<string> policies)
    {
        using var client = new k8s.Kubernetes(k8s.KubernetesClientConfiguration.BuildConfigFromConfigFile(cluster.Server.AdminKubeconfig));
        var url = new Uri(client.BaseUri, $"/apis/networking.k8s.io/v1/namespaces/{KubernetesCluster.Namespace}/networkpolicies");
        foreach (var policy in policies)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = new StringContent(policy, Encoding.UTF8, "application/json") };
            await (client.Credentials?.ProcessHttpRequestAsync(request, CancellationToken.None) ?? Task.CompletedTask);
            using var response = await client.HttpClient.SendAsync(request);
            response.EnsureSuccessStatusCode();
        }
    }

    private static void Add(Results results, string what, string unit, double got, double? goal = null) =>
        results.Add(new ResultRow(what, unit, got, null, null, "", goal));
}
