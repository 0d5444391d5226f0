using Fabric.Lab;
using Fabric.Routing;
using static Fabric.EndToEnd.RackLab;

namespace Fabric.EndToEnd;

/// <summary>Pools with direct routing, BGP routers and Fabric's Service proxy.</summary>
[Trait("Feature", "ip-pools")]
[Trait("Tier", "all")]
public sealed class RoutedPoolTests(BgpLab lab) : IClassFixture<BgpLab>
{
    private static readonly bool[] s_families = [false, true];

    [SkippableFact]
    public Task A_fixed_address_follows_its_pod_for_pods_nodes_and_routers() => TestAsync(async () =>
    {
        using var outside = LabTraffic.Serve(lab.Client, ServerPort, "outside");
        await using var web = await PoolPod.StartAsync(lab, lab.Second, "web-0");
        foreach (var node in lab.Nodes)
        {
            await using var db = await PoolPod.StartAsync(lab, node, "db-0");
            foreach (var client in lab.Pods.Append(web.Sandbox))
                await db.MustServeAsync(client);
            await db.MustServeAsync(lab.Client, ClientOf);
            foreach (var isV6 in s_families)
            {
                lab.Routers[RackOf(node)].AwaitPaths($"{db.AddressOf(isV6)}/{(isV6 ? 128 : 32)}", [BgpLab.SessionOf(node, isV6)], Long);
                await AwaitAnswerAsync(db.Sandbox.Namespace, ClientOf(isV6), ServerPort, $"outside {db.AddressOf(isV6)}");
                await AwaitAnswerAsync(web.Sandbox.Namespace, ClientOf(isV6), ServerPort, $"outside {AddressOf(lab.Second, isV6)}");
                Assert.All(lab.Nodes, other => other.Namespace.MustPing(db.AddressOf(isV6)));
                Assert.All(lab.Nodes, other => db.Sandbox.MustPing(AddressOf(other, isV6)));
            }
        }
        Assert.Empty(lab.Routers[0].Paths("10.61.0.0/28"));
    });

    [SkippableFact]
    public Task Neighbors_need_no_tunnel() => TestAsync(async () =>
    {
        await using var db = await PoolPod.StartAsync(lab, lab.First, "db-1");
        await using var web = await PoolPod.StartAsync(lab, lab.Second, "web-1");
        await AwaitPathAsync(lab.First, lab.Second, PathKind.Direct);
        using var there = lab.Drop(lab.First, "udp dport 4789");
        using var back = lab.Drop(lab.Second, "udp dport 4789");

        await db.MustServeAsync(web.Sandbox);
        await db.MustServeAsync(lab.Pods[1]);
        await web.MustServeAsync(lab.Pods[0]);

        var trace = await FabricTool.RunAsync(lab.First, "trace", "default/db-1", "default/web-1", "--journal", lab.First.JournalPath, "--journal", lab.Second.JournalPath);
        Assert.Contains("direct route", trace.MustEndWith(0).Stdout, StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task Services_reach_a_pod_and_keep_the_address_of_the_client() => TestAsync(async () =>
    {
        await using var db = await PoolPod.StartAsync(lab, lab.First, "db-2");
        await using var web = await PoolPod.StartAsync(lab, lab.Third, "web-2");
        lab.PutService("local", 41, "type: NodePort, externalTrafficPolicy: Local", null, db.Sandbox);
        lab.PutService("any", 42, "type: NodePort", null, db.Sandbox);
        foreach (var isV6 in s_families)
        {
            var clusterIp = isV6 ? "fd00:96::42" : "10.96.0.42";
            await AwaitAnswerAsync(lab.Client, AddressOf(lab.First, isV6), 30_041, $"db-2 {ClientOf(isV6)}");
            await AwaitAnswerAsync(lab.Client, AddressOf(lab.Second, isV6), 30_042, $"db-2 {ClientOf(isV6)}");
            await AwaitAnswerAsync(web.Sandbox.Namespace, clusterIp, 80, $"db-2 {web.AddressOf(isV6)}");
            Assert.StartsWith("db-2", await LabTraffic.AskAsync(db.Sandbox.Namespace, clusterIp, 80, within: Long), StringComparison.Ordinal);
            Assert.StartsWith("db-2", await LabTraffic.AskAsync(lab.Third.Namespace, clusterIp, 80, within: Long), StringComparison.Ordinal);
        }
    });

    private static string ClientOf(bool isV6) => isV6 ? Client6 : Client4;

    private Task TestAsync(Func<Task> body) => lab.TestAsync(() =>
    {
        lab.Server.Apply(PoolPod.Pools);
        lab.Server.Apply("{apiVersion: fabric.cni.dev/v1alpha1, kind: BGPAdvertisement, metadata: {name: db}, spec: {advertise: [PodIPPool], podIPPools: [db]}}");
        return body();
    });
}
