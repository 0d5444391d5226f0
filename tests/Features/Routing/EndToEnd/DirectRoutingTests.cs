using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Policy;
using Fabric.Routing;
using static Fabric.EndToEnd.RackLab;

namespace Fabric.EndToEnd;

public sealed class HybridRackLab() : RackLab(("routing-mode", "hybrid"))
{
    protected override async Task PrepareAsync()
    {
        await base.PrepareAsync();
        await AwaitPathAsync(First, Second, PathKind.Direct);
        await AwaitPathAsync(Second, First, PathKind.Direct);
    }
}

/// <summary>The other features, where the first node reaches the second directly and the third through a tunnel.</summary>
[Trait("Feature", "routing")]
[Trait("Tier", "all")]
public sealed class DirectRoutingTests(HybridRackLab lab) : IClassFixture<HybridRackLab>
{
    private Pod Own => lab.Pods[0];

    private Pod Near => lab.Pods[1];

    [SkippableTheory]
    [InlineData(false, 1)]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    [InlineData(true, 2)]
    [Trait("Datapath", "both")]
    public Task Services_work_for_pods_nodes_and_external_clients(bool isV6, int endpoint) => lab.TestAsync(async () =>
    {
        var (number, name) = (10 + endpoint, $"pod{endpoint + 1}");
        lab.PutService(name, number, "type: NodePort", null, lab.Pods[endpoint]);
        var clusterIp = isV6 ? $"fd00:96::{number}" : $"10.96.0.{number}";
        await AwaitAnswerAsync(Own.Namespace, clusterIp, 80, $"{name} {AddressOf(Own, isV6)}");
        foreach (var (client, address, port) in ((LabNamespace, string, int)[])
            [(Own.Namespace, clusterIp, 80), (lab.First.Namespace, clusterIp, 80), (lab.Client, AddressOf(lab.First, isV6), 30_000 + number)])
        {
            // The host's routes and nftables rules may follow the bridge's flows.
            await LabWait.UntilAsync(async () => (await LabTraffic.AskAsync(client, address, port))?.Split(' ')[0] == name,
                $"{name} answers {client.Name}", Long);
            // The userspace datapath corrupts the MTU in the error that would teach the pod its path (docs/reference/datapaths.md).
            if (isV6 && endpoint == 2 && !lab.Underlay.Datapath.IsKernel)
                continue;
            // The first datagrams teach both ends the path MTU.
            await LabWait.UntilAsync(async () => await LabTraffic.AskDatagramAsync(client, address, port, bytes: 4_000) is not null,
                $"fragments from {client.Name} pass", TimeSpan.FromSeconds(30));
        }
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Shard", "native")]
    public Task Policies_apply_to_direct_packets_and_the_trace_follows_them(bool isV6) => lab.TestAsync(async () =>
    {
        lab.Server.Apply("""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: only, namespace: default}
            spec: {podSelector: {matchLabels: {app: pod2}}, ingress: [{from: [{podSelector: {matchLabels: {app: pod3}}}]}]}
            """);
        try
        {
            await AwaitAnswerAsync(Own.Namespace, AddressOf(Near, isV6), ServerPort, null);
            Assert.NotNull(await LabTraffic.AskAsync(lab.Pods[2].Namespace, AddressOf(Near, isV6), ServerPort));
            Assert.NotNull(await LabTraffic.AskAsync(Near.Namespace, AddressOf(Own, isV6), ServerPort));
            Assert.Contains("default/only", await TraceAsync(), StringComparison.Ordinal);
        }
        finally
        {
            await lab.Api.DeleteAsync(NetworkPolicyObject.Resource, "default", "only", null, default);
        }
        await AwaitAnswerAsync(Own.Namespace, AddressOf(Near, isV6), ServerPort, $"pod2 {AddressOf(Own, isV6)}");
        Assert.Contains("the direct route to node2", await TraceAsync(), StringComparison.Ordinal);

        async Task<string> TraceAsync() => (await FabricTool.RunAsync(lab.First, "trace", AddressOf(Own, isV6), AddressOf(Near, isV6), "--port", $"{ServerPort}",
            "--journal", lab.First.JournalPath, "--journal", lab.Second.JournalPath)).Stdout;
    });

    [SkippableFact]
    public Task Pods_of_all_nodes_leave_under_an_egress_IP() => lab.TestAsync(async () =>
    {
        using var server = LabTraffic.Serve(lab.Client, ServerPort, "client");
        lab.Server.Apply("""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: egress}
            spec: {addresses: [10.90.0.64, 'fd00:90::64'], egressSelector: {}}
            ---
            apiVersion: fabric.cni.dev/v1alpha1
            kind: EgressAddress
            metadata: {name: all}
            spec: {namespaceSelector: {}}
            """);
        try
        {
            foreach (var pod in lab.Pods)
            {
                await AwaitAnswerAsync(pod.Namespace, Client4, ServerPort, "client 10.90.0.64");
                await AwaitAnswerAsync(pod.Namespace, Client6, ServerPort, "client fd00:90::64");
                foreach (var address in (string[])[Client4, Client6])
                {
                    using var connection = await OpenConnection.OpenAsync(pod.Namespace, lab.Client, address, 0);
                    await connection.MustWorkAsync(bytes: 100_000);
                }
            }
        }
        finally
        {
            lab.Server.Delete("egressaddresses", "all");
        }
        await AwaitAnswerAsync(Own.Namespace, Client4, ServerPort, $"client {lab.First.Lab.Address}");
    });

    [SkippableFact]
    public Task A_virtual_network_keeps_its_tunnels_and_their_MTU() => lab.TestAsync(async () =>
    {
        await lab.CreateNetworkAsync("blue", "subnets: [{cidr: 172.20.0.0/24}]");
        using Pod one = await lab.First.AddPodAsync("blue"), other = await lab.Second.AddPodAsync("blue");

        LabWait.Until(() => one.Pings(other.Address, 1430), "the pods reach each other", Long);
        Assert.Contains("mtu 1430", one.Namespace.Ip("link", "show", "eth0"), StringComparison.Ordinal);
    });

    [SkippableTheory]
    [InlineData("ip saddr 10.244.0.0/16", "direct probes get no reply")]
    [InlineData("ip saddr 10.244.0.0/16 ip length > 1460", "direct packets of 1500 bytes are lost, although small ones pass")]
    public Task A_pair_whose_direct_packets_are_dropped_returns_to_its_tunnel_and_says_why(string dropped, string reason) => lab.TestAsync(async () =>
    {
        using (lab.Drop(lab.Second, dropped))
        {
            await LabWait.UntilAsync(async () => string.Concat((await NodeAdmin.StatusAsync(lab.Second)).Conditions).Contains(reason, StringComparison.Ordinal),
                $"node2 says: {reason}", Long);
            await AwaitAnswerAsync(Own.Namespace, Near.Address, ServerPort, $"pod2 {Own.Address}");
            Assert.Contains($"{PodCidrOf(lab.First, isV6: false)} of node node1 is tunneled: {reason}", (await FabricTool.RunAsync(lab.Second, "mesh")).Stdout,
                StringComparison.Ordinal);
        }
        await AwaitPathAsync(lab.First, lab.Second, PathKind.Direct);
        await AwaitPathAsync(lab.Second, lab.First, PathKind.Direct);
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_peer_s_pod_address_is_not_accepted_on_another_interface(bool isV6) => lab.TestAsync(async () =>
    {
        using var stranger = LabNamespace.Create("stranger", ipv6: true);
        var (near, far) = isV6 ? ("fd00:91::1", "fd00:91::2") : ("10.91.0.1", "10.91.0.2");
        var (length, flags) = isV6 ? (64, "nodad") : (24, "");
        lab.First.Namespace.Run("sh", "-ec", $"""
            ip link add fabt-nic2 up type veth peer name eth0 netns {stranger.Name}
            sysctl -qw net.ipv6.conf.fabt-nic2.disable_ipv6=0
            ip address add {near}/{length} dev fabt-nic2 {flags}
            """);
        try
        {
            stranger.Run("sh", "-ec", $"""
                ip link set eth0 up
                for address in {far}/{length} {AddressOf(Near, isV6)}; do ip address add $address dev eth0 {flags}; done
                ip route add {AddressOf(Own, isV6)} via {near}
                """);
            lab.Underlay.Datapath.PrepareSender(stranger, "eth0");
            LabWait.Until(() => lab.First.Namespace.Run("nft", "list", "table", "netdev", "fabric-direct").Contains("fabt-nic2", StringComparison.Ordinal)
                && stranger.Pings(near), "the agent has seen the interface", Long);
            var target = new IPEndPoint(IPAddress.Parse(AddressOf(Own, isV6)), 9_000);
            using var inbox = LabTraffic.Open(Own.Namespace, target.AddressFamily, SocketType.Dgram);
            inbox.Bind(target);

            // Packets keep their order, so the forged one would come first.
            foreach (var source in (string[])[AddressOf(Near, isV6), far])
            {
                using var socket = LabTraffic.Open(stranger, target.AddressFamily, SocketType.Dgram);
                socket.Bind(new IPEndPoint(IPAddress.Parse(source), 0));
                await socket.SendToAsync(new byte[1], target);
            }

            Assert.Equal(far, $"{((IPEndPoint)(await inbox.ReceiveFromAsync(new byte[1], target).WaitAsync(Long)).RemoteEndPoint).Address}");
        }
        finally
        {
            lab.First.Namespace.Ip("link", "delete", "fabt-nic2");
        }
    });
}
