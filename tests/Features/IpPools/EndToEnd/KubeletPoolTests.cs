using System.Collections.Concurrent;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The guide's commands with real kubelets, controllers, the chart's permissions and a BGP router.</summary>
[Collection(KubeletLab.Users)]
[Trait("Feature", "ip-pools")]
[Trait("Tier", "all")]
public sealed class KubeletPoolTests(RoutingGuideLab lab) : IClassFixture<RoutingGuideLab>
{
    private const string Guide = "guides/ip-pools.md", Router = "192.0.2.254", Outside = "203.0.113.2", Fixed = "10.60.0.2";
    private const int Port = 8080;

    [SkippableFact]
    public Task A_StatefulSet_is_drained_from_node_to_node_under_traffic() => lab.TestAsync(async () =>
    {
        var manual = new Manual(lab.Cluster);
        using var outside = LabNamespace.Create("outside");
        using var router = StartRouter(outside);
        using var firewalled = LabTraffic.Serve(outside, Port, "outside");
        LabKubeadm.DescribeControllerManager(lab.Cluster, KubeletLab.ClusterCidr);
        manual.Run("install/helm.md", "Install");
        manual.Run("guides/bgp.md", "Advertise LoadBalancer IPs");
        manual.Run(Guide, "Give a StatefulSet fixed addresses");
        manual.Run(Guide, "Show the addresses to your network");
        var pods = await lab.PodsAsync("client-a", "client-b");
        var (nodes, macs, answers) = (new List<string>(), new HashSet<string>(), new ConcurrentQueue<string?>());
        using var end = new CancellationTokenSource();
        var traffic = Task.WhenAll(pods.Select(pod => pod.Network!).Append(outside).Select(client => AskRepeatedlyAsync(client, answers, end.Token)));
        try
        {
            foreach (var round in (string[])["first", "second", "third"])
            {
                if (nodes is [.., var last])
                    manual.Shell($"kubectl uncordon node1 node2; kubectl drain {last} --pod-selector app=db --timeout 2m");
                var db = (await lab.RunningAsync("db-0"))[0];
                nodes.Add(manual.Shell("kubectl get pod db-0 -n data -o jsonpath={.spec.nodeName}").Trim());
                macs.Add(db.Network!.Ip("-br", "link", "show", "eth0").Split(' ', StringSplitOptions.RemoveEmptyEntries)[2]);
                using var server = LabTraffic.Serve(db.Network, Port, round);
                foreach (var source in pods.Select(pod => pod.Addresses[0]).Append(Outside))
                    LabWait.Until(() => answers.Contains($"{round} {source}"), $"the {round} pod answers {source}", RackLab.Long);
                router.AwaitPaths($"{Fixed}/32", [nodes[^1]], RackLab.Long);
                await RackLab.AwaitAnswerAsync(db.Network, Outside, Port, $"outside {Fixed}");
            }
        }
        finally
        {
            await end.CancelAsync();
            await traffic;
        }
        Assert.Single(macs);
        Assert.Equal(2, nodes.Distinct().Count());
        Assert.Matches($"(?s){string.Join(".*", nodes)}", manual.Shell($"kubectl fabric ip history {Fixed}"));
        manual.Run(Guide, "Find who had an address");
        manual.Run(Guide, "Choose a pod's address");
        manual.Run(Guide, "Give a namespace its own subnet");
        manual.Run(Guide, "Add addresses for full nodes");
        manual.Run(Guide, "Change or delete a pool");
        // The pool goes only after the garbage collector has deleted the claim that Fabric created.
        manual.Shell("kubectl delete -f databases.yaml -f claim.yaml --timeout 3m");
    });

    private static async Task AskRepeatedlyAsync(LabNamespace client, ConcurrentQueue<string?> answers, CancellationToken end)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (!end.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
            answers.Enqueue(await LabTraffic.AskAsync(client, Fixed, Port));
    }

    private LabBird StartRouter(LabNamespace outside)
    {
        var wire = lab.Underlay.Namespace;
        wire.Ip("link", "add", "fabt-out", "type", "veth", "peer", "name", "fabt-out", "netns", outside.Name);
        wire.Run("sh", "-ec", $"""
            sysctl -qw net.ipv4.ip_forward=1
            ip address add {Router}/24 dev {LabUnderlay.Device}
            ip address add 203.0.113.1/24 dev fabt-out
            ip link set fabt-out up
            """);
        outside.Run("sh", "-ec", $"ip link set fabt-out up; ip address add {Outside}/24 dev fabt-out; ip route add default via 203.0.113.1");
        lab.Underlay.Datapath.PrepareSender(outside, "fabt-out");
        foreach (var node in lab.Nodes.Cast<LabNode>())
            node.Namespace.Run("sh", "-ec", $"ip address add 192.0.2.{node.Index}/24 dev {node.UnderlayDevice}; ip route add 203.0.113.0/24 via {Router}");
        return new LabBird(wire, Router, string.Concat(lab.Nodes.Cast<LabNode>().Select(node =>
            LabBird.Session(node.Name, $"local as 64512; neighbor 192.0.2.{node.Index} as 65001;", "ipv4"))));
    }
}
