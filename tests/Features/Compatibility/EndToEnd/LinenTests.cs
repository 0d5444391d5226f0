using System.Text.Json.Nodes;
using Fabric.Lab;
using static Fabric.EndToEnd.NodeAdmin;

namespace Fabric.EndToEnd;

public sealed class LinenLab() : EndToEndLab(3, ("lease-duration", "5s"), ("quarantine", "0s"));

/// <summary>Lists of the plugins "bridge" and "linen", as their users have them, with Fabric's binary in Linen's place.</summary>
[Trait("Feature", "compatibility")]
public sealed class LinenTests(LinenLab lab) : IClassFixture<LinenLab>
{
    private const string Bridge = "br0";

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task Pods_of_three_nodes_reach_each_other_and_each_broadcast_arrives_once() => lab.TestAsync(async () =>
    {
        var pods = lab.Nodes.Select((node, i) => new LinenPod(node, i + 1)).ToArray();
        try
        {
            foreach (var pod in pods)
                await pod.AddAsync();
            foreach (var from in pods)
            {
                foreach (var to in pods)
                    LabWait.Until(() => from.Pod.Pings(to.Address), $"{to.Address} answers {from.Address}");
            }
            foreach (var node in lab.Nodes)
                Assert.Equal("false\nstandalone\n", node.Ovs.Vsctl("get", "Bridge", Bridge, "stp_enable", "fail_mode"));

            // Without an answer, the kernel asks every second for an address that nobody has: an ARP request is a broadcast.
            var before = pods.Select(p => p.ReceivedPackets).ToArray();
            Assert.False(pods[0].Pod.Pings("10.77.9.9"));
            var arrived = pods.Select((p, i) => p.ReceivedPackets - before[i]).ToArray();
            Assert.All(arrived[1..], count => Assert.InRange(count, 1, 6));
            Assert.InRange(arrived[0], 0, 3);
        }
        finally
        {
            foreach (var pod in pods)
                pod.Dispose();
        }
        Assert.All(lab.Nodes, n => Assert.DoesNotContain(Bridge, n.Ovs.Vsctl("list-br").Split('\n')));
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Tunnels_follow_the_clusters_members_and_what_others_undo_is_back() => lab.TestAsync(async () =>
    {
        using var pod = new LinenPod(lab.First, 1);
        await pod.AddAsync("192.0.2.77");
        Assert.Contains("vxif192_0_2_77", Tunnels());
        var before = Tunnels();

        using (var joining = lab.NewNode())
        {
            await joining.StartAsync();
            await LabWait.UntilAsync(() => Task.FromResult(Tunnels().Length == before.Length + 1), "there is a tunnel to the new node", TimeSpan.FromSeconds(60));
            joining.Agent!.Kill();
            await WaitForStateAsync(lab.First, joining, "unreachable");
            (await FabricTool.RunAsync(lab.First, "node", "remove", joining.Lab.Name)).MustEndWith(0);
            await LabWait.UntilAsync(() => Task.FromResult(Tunnels().SequenceEqual(before)), "the removed node's tunnel is gone", TimeSpan.FromSeconds(60));
        }

        lab.First.Agent!.Kill();
        lab.First.Ovs.Vsctl("del-port", Bridge, "vxif192_0_2_77");
        lab.First.Namespace.Ip("link", "set", Bridge, "nomaster");
        await lab.First.StartAsync();
        await LabWait.UntilAsync(() => Task.FromResult(Tunnels().SequenceEqual(before) && IsJoined()), "tunnel and join are back");
        lab.First.Ovs.KillVswitchd();
        lab.First.Ovs.StartVswitchd();
        using var other = new LinenPod(lab.Second, 2);
        await other.AddAsync();
        await LabWait.UntilAsync(() => Task.FromResult(pod.Pod.Pings(other.Address)), "the pods answer after a restart of Open vSwitch");

        string[] Tunnels() => [.. lab.First.Ovs.Vsctl("list-ports", Bridge).Split('\n', StringSplitOptions.RemoveEmptyEntries)];

        bool IsJoined() => lab.First.Namespace.Ip("link", "show", Bridge).Contains("master kbr0", StringComparison.Ordinal);
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_bridge_of_the_users_own_stays_and_Linens_old_tunnels_are_taken_over() => lab.TestAsync(async () =>
    {
        using var node = lab.NewNode();
        node.Ovs.Vsctl("add-br", Bridge, "--", "set", "Bridge", Bridge, $"datapath_type={node.Ovs.Datapath.Type}", "stp_enable=true");
        node.Ovs.Vsctl("add-port", Bridge, "vxif10_9_9_9", "--", "set", "Interface", "vxif10_9_9_9", "type=vxlan", "options:remote_ip=10.9.9.9", "options:key=flow");
        await node.StartAsync();
        Assert.Equal("\"0\"\n", node.Ovs.Vsctl("get", "Interface", "vxif10_9_9_9", "options:key"));
        Assert.Equal("true\n", node.Ovs.Vsctl("get", "Port", "vxif10_9_9_9", "protected"));
        node.Ovs.Vsctl("set", "Bridge", Bridge, "stp_enable=true");
        node.Namespace.Ip("link", "set", Bridge, "up");
        using (var pod = new LinenPod(node, 4))
        {
            pod.AttachToBridge();
            node.Namespace.Ip("address", "add", "192.0.2.88/24", "dev", Bridge);
            Assert.Contains("br0 has the node's own address 192.0.2.88", (await pod.CallAsync("10.9.9.9")).MustFail(101).Message, StringComparison.Ordinal);
            node.Namespace.Ip("address", "flush", "dev", Bridge);
            await pod.AddAsync("10.9.9.9", "192.0.2.1:6653");
            Assert.Equal("false\n", node.Ovs.Vsctl("get", "Bridge", Bridge, "stp_enable"));
            Assert.Equal("tcp:192.0.2.1:6653\n", node.Ovs.Vsctl("get-controller", Bridge));
        }
        Assert.Equal("vxif10_9_9_9\n", node.Ovs.Vsctl("list-ports", Bridge));
        Assert.Equal("", node.Ovs.Vsctl("get-controller", Bridge).Trim());
        Assert.Equal("{}\n", node.Ovs.Vsctl("get", "Bridge", Bridge, "external_ids"));
        var link = node.Namespace.Ip("link", "show", Bridge);
        Assert.DoesNotContain("master", link, StringComparison.Ordinal);
        Assert.Contains(",UP", link, StringComparison.Ordinal);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Pods_with_addresses_of_the_cluster_keep_their_gateway_when_the_agent_starts_and_status_says_so() => lab.TestAsync(async () =>
    {
        using var node = lab.NewNode();
        using var pod = new LinenPod(node, 5, "10.244");
        pod.AttachToBridge();
        pod.Pod.MustPing("10.244.0.1");

        await node.StartAsync();
        await pod.AddAsync();

        await LabWait.UntilAsync(async () => (await StatusAsync()).Contains("10.244.0.0/16 dev kbr0", StringComparison.Ordinal), "status names the route");
        pod.Pod.MustPing("10.244.0.1");
        Assert.Contains("dev kbr0", node.Namespace.Ip("route", "get", pod.Address), StringComparison.Ordinal);
        Assert.Contains("10.244.0.0/16 dev kbr0", node.Log, StringComparison.Ordinal);

        node.Namespace.Ip("link", "delete", "kbr0");
        await LabWait.UntilAsync(async () => !(await StatusAsync()).Contains("kbr0", StringComparison.Ordinal), "nothing is in the way any more");
        Assert.Contains($"dev {EndToEndNode.Gateway}", node.Namespace.Ip("route", "get", "10.244.200.1"), StringComparison.Ordinal);

        async Task<string> StatusAsync() => (await FabricTool.RunAsync(node, "status")).MustEndWith(0).Stdout;
    });

    /// <summary>A pod that the plugin "bridge" has attached to a Linux bridge of its node.</summary>
    /// <param name="network">The first two bytes of its addresses.</param>
    private sealed class LinenPod(EndToEndNode node, int number, string network = "10.77") : IDisposable
    {
        private JsonNode? _result;
        private string _extra = "{}";

        public Pod Pod { get; } = node.NewPod();

        public string Address => _result!["ips"]![0]!["address"]!.GetValue<string>().Split('/')[0];

        /// <summary>So far, as the pod's interface counts them.</summary>
        public long ReceivedPackets =>
            JsonNode.Parse(Pod.Namespace.Ip("-s", "-j", "link", "show", "eth0"))![0]!["stats64"]!["rx"]!["packets"]!.GetValue<long>();

        private ReferencePlugin First => new(Pod, "bridge")
        {
            Extra = $$$"""
                {"bridge":"kbr0","isGateway":{{{(network == "10.244" ? "true" : "false")}}},"ipam":{"type":"host-local","dataDir":"{{{node.Ovs.Folder}}}/ipam",
                  "ranges":[[{"subnet":"{{{network}}}.0.0/16","rangeStart":"{{{network}}}.{{{number}}}.2","rangeEnd":"{{{network}}}.{{{number}}}.99"}]]}}
                """,
        };

        public void AttachToBridge() => _result = First.Add();

        public async Task AddAsync(string? vtep = null, string? controller = null)
        {
            if (_result is null)
                AttachToBridge();
            var added = (await CallAsync(vtep, controller)).MustSucceed();
            Assert.Equal(_result!["ips"]!.ToJsonString(), added.Json["ips"]!.ToJsonString());
            Assert.Equal(3, added.Json["interfaces"]!.AsArray().Count);
            (await Call("CHECK").RunAsync()).MustSucceed();
        }

        /// <summary>The ADD of linen alone.</summary>
        public Task<CniRun> CallAsync(string? vtep = null, string? controller = null)
        {
            _extra = new JsonObject
            {
                ["type"] = "linen",
                ["runtimeConfig"] = new JsonObject
                {
                    ["ovs"] = new JsonObject
                    {
                        ["isMaster"] = true, ["ovsBridge"] = Bridge, ["controller"] = controller,
                        ["vtepIPs"] = vtep is null ? new JsonArray() : new JsonArray(vtep),
                    },
                },
            }.ToJsonString();
            return Call("ADD").RunAsync();
        }

        public void Dispose()
        {
            if (_result is not null)
            {
                Call("DEL").RunAsync().GetAwaiter().GetResult().MustSucceed();
                First.Del(_result);
            }
            Pod.Dispose();
        }

        private CniCall Call(string command) => Pod.Call(command) with { Extra = _extra, CniVersion = ReferencePlugin.Version, PrevResult = _result };
    }
}
