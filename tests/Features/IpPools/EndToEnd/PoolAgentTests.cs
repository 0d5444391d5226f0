using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Fabric.IpPools.Agent;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Two dual-stack nodes with the store in the Kubernetes API. On the kernel datapath they encrypt strictly.</summary>
public class PoolLab : KubernetesLab
{
    public PoolLab()
        : this("10.96.0.0/12")
    {
    }

    protected PoolLab(string serviceCidrs)
        : base(2, isStore: true, ("cluster-cidr", "10.244.0.0/16,fd00:10:244::/48"), ("service-cidr", serviceCidrs), ("remoting-address", ""),
            ("metrics-address", "127.0.0.1:9476"))
    {
    }

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        node.Options["lease-duration"] = "10s";
        if (LabDatapath.Default.IsKernel)
            (node.Options["encryption"], node.Options["encryption-strict"]) = ("wireguard", "on");
    }

    protected override Task PrepareAsync()
    {
        Server.Apply(PoolPod.Pools);
        return Task.CompletedTask;
    }
}

/// <summary>Pools with real agents and their commands.</summary>
[Trait("Feature", "ip-pools")]
public sealed class PoolAgentTests(PoolLab lab) : IClassFixture<PoolLab>
{
    [SkippableFact]
    [Trait("Shard", "native")]
    [Trait("Tier", "release")]
    public Task The_history_follows_a_fixed_address_across_nodes() => lab.TestAsync(async () =>
    {
        await using var web = await PoolPod.StartAsync(lab, lab.First, "web-0");
        string address;
        await using (var old = await PoolPod.StartAsync(lab, lab.First, "db-0"))
        {
            await old.MustServeAsync(web.Sandbox);
            address = old.Sandbox.Address;
        }
        await AwaitOutputAsync($"no pod has the address {address}", "why", "default/web-0", $"{address}:8080");

        await using var db = await PoolPod.StartAsync(lab, lab.Second, "db-0");

        Assert.Equal(address, db.Sandbox.Address);
        await db.MustServeAsync(web.Sandbox);
        await AwaitOutputAsync("(?s)node1.*node2", "ip", "history", address);
        await AwaitOutputAsync("belongs to PodIPClaim default/db-0 of PodIPPool db, and is routed to node node2", "explain", "ip", address);
        await AwaitOutputAsync("\"status\": ?\"works\"", "why", "default/web-0", $"{address}:8080", "-o", "json");
        await AwaitOutputAsync("default/web-0.*default/db-0", "observe", "--node", "node2", "--since", "5m");
        (await db.Sandbox.CheckAsync()).MustSucceed();
        Assert.Matches("""fabric_ip_pool_allocations{pool="web",family="IPv4",state="used"} [12]""", string.Concat(lab.Nodes.Select(DomainLab.Metrics)));
        foreach (var node in lab.Nodes)
            (await FabricTool.RunAsync(node, "verify")).MustEndWith(0);
    });

    [SkippableTheory]
    [InlineData("10.63.0.5", "10.63.0.0/24")]
    [InlineData("fd00:63::5", "fd00:63::/64")]
    [Trait("Shard", "native")]
    [Trait("Tier", "release")]
    public Task A_pool_is_rejected_if_the_nodes_are_connected_to_a_host_in_it(string host, string subnet) => lab.TestAsync(async () =>
    {
        var (name, server, sockets) = (host.Contains(':') ? "storage6" : "storage4", new IPEndPoint(IPAddress.Parse(host), 2_049), new List<Socket>());
        try
        {
            // Either node may be the leader. The local route stands for a server behind a router.
            foreach (var ns in lab.Nodes.Select(node => node.Lab.Namespace))
            {
                ns.Ip("route", "add", "local", host, "dev", "lo");
                var (listener, client) = (Open(), Open());
                sockets.AddRange([listener, client]);
                listener.Bind(new IPEndPoint(server.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, server.Port));
                listener.Listen();
                // The lab's underlay has no IPv6 address, and connections from the gateway's are taken for those to pods.
                client.Bind(new IPEndPoint(server.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Loopback : IPAddress.IPv6Loopback, 0));
                await client.ConnectAsync(server);

                Socket Open() => LabTraffic.Open(ns, server.AddressFamily, SocketType.Stream);
            }

            lab.Server.Apply($$"""
                {apiVersion: fabric.cni.dev/v1alpha1, kind: PodIPPool, metadata: {name: {{name}} }, spec: {subnets: [{cidr: '{{subnet}}'}], autoAssign: false} }
                """);

            var message = "";
            await LabWait.UntilAsync(async () =>
                (message = (await lab.Api.GetAsync(PodIPPoolObject.Resource, null, name, default)).Status?.Conditions?[0].Message) is not null,
                "the pool has a status", RackLab.Long);
            Assert.Matches($"overlaps {host}, to which node node[12] is connected at TCP port 2049", message);
        }
        finally
        {
            await lab.Api.DeleteAsync(PodIPPoolObject.Resource, null, name, null, default);
            sockets.ForEach(socket => socket.Dispose());
        }
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task The_pod_at_the_second_address_of_a_block_is_not_taken_for_its_node() => lab.TestAsync(async () =>
    {
        lab.Server.Apply("""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: PodIPPool
            metadata: {name: guest}
            spec: {subnets: [{cidr: 10.62.0.0/24}, {cidr: 'fd00:62::/64'}], podSelector: {matchLabels: {app: guest}}}
            ---
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: vault, namespace: default}
            spec: {podSelector: {matchLabels: {app: vault}}, ingress: [{from: [{podSelector: {matchLabels: {app: db}}}]}]}
            """);
        await using var guest = await PoolPod.StartAsync(lab, lab.First, "guest-0");
        await using var vault = await PoolPod.StartAsync(lab, lab.First, "vault-0");
        await using var db = await PoolPod.StartAsync(lab, lab.Second, "db-1");

        await vault.MustServeAsync(db.Sandbox);

        Assert.Equal(("10.62.0.2", "fd00:62::2"), (guest.Sandbox.Address, guest.Sandbox.AddressV6));
        Assert.False(guest.Sandbox.Pings(vault.Sandbox.Address) || guest.Sandbox.Pings(vault.Sandbox.AddressV6));
        await AwaitOutputAsync("NetworkPolicy default/vault", "why", "10.62.0.2", "default/vault-0:8080");
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Pods_keep_their_blocks_and_claims_when_their_node_loses_its_journal() => lab.TestAsync(async () =>
    {
        await using var client = await PoolPod.StartAsync(lab, lab.First, "web-1");
        await using var web = await PoolPod.StartAsync(lab, lab.Second, "web-2");
        await using (var db = await PoolPod.StartAsync(lab, lab.Second, "db-2"))
        {
            var podCidrs = (await lab.Second.StateAsync()).PodCidrs;
            lab.Second.Agent!.Kill();
            foreach (var suffix in (string[])["", "-wal", "-shm"])
                File.Delete(lab.Second.JournalPath + suffix);

            await lab.Second.StartAsync();

            await using var next = await PoolPod.StartAsync(lab, lab.Second, "web-3");
            foreach (var pod in (PoolPod[])[db, web, next])
                await pod.MustServeAsync(client.Sandbox);
            var state = await lab.Second.StateAsync();
            Assert.Equal(podCidrs.AsEnumerable(), state.PodCidrs);
            Assert.Empty(state.StrandedAttachments);
        }
        await using var moved = await PoolPod.StartAsync(lab, lab.First, "db-2");
        await moved.MustServeAsync(web.Sandbox);
    });

    [SkippableTheory]
    [InlineData(KubeProxyMode.Nftables)]
    [InlineData(KubeProxyMode.IptablesNft)]
    [Trait("Tier", "all")]
    [Trait("Datapath", "both")]
    public Task Kube_proxy_masquerades_only_a_pod_that_reaches_itself(KubeProxyMode mode) => lab.TestAsync(async () =>
    {
        Skip.If(LabKubeProxy.Missing(mode) is not null, LabKubeProxy.Missing(mode));
        await using var web = await PoolPod.StartAsync(lab, lab.First, "web-4");
        await using var db = await PoolPod.StartAsync(lab, lab.Second, "db-4");
        using LabKubeProxy first = new(lab.First.Lab, mode), second = new(lab.Second.Lab, mode);
        // The agents know only the IPv4 Service CIDR.
        foreach (var (isV6, clusterIp) in new[] { (false, "10.96.0.44"), (true, "fd00:10:96::44") })
        {
            var endpoint = new KubeProxyEndpoint(db.AddressOf(isV6), RackLab.ServerPort, lab.Second.Lab.Name);
            Array.ForEach([first, second], proxy => proxy.Program([new KubeProxyService("default/db:sql", clusterIp, 80, endpoint)]));

            await RackLab.AwaitAnswerAsync(web.Sandbox.Namespace, clusterIp, 80, $"db-4 {web.AddressOf(isV6)}");
            Assert.Matches(@"^db-4 (10\.244\.|fd00:10:244:).*[.:]2$", await LabTraffic.AskAsync(db.Sandbox.Namespace, clusterIp, 80, within: RackLab.Long));
        }
    });

    private async Task AwaitOutputAsync(string pattern, params string[] command)
    {
        var output = "";
        try
        {
            await LabWait.UntilAsync(async () => Regex.IsMatch(output = $"{await FabricTool.RunAsync(lab.First, command)}", pattern),
                $"fabric {string.Join(' ', command)} prints {pattern}", TimeSpan.FromSeconds(90));
        }
        catch (LabException e)
        {
            throw new EndToEndException($"{e.Message}\n{output}", e);
        }
    }
}
