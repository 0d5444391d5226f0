using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.EndToEnd;

/// <summary>Two nodes that are quickly exhausted: they have the only two pod CIDRs, with 12 addresses each, and small disks.</summary>
public sealed class MonitoringLab() : KubernetesLab(2, isStore: false, ("cluster-cidr", "10.244.0.0/27"), ("node-prefix-length", "28"), ("bfd", "on"),
    ("metrics-address", $":{LabPrometheus.MetricsPort}"))
{
    internal List<SmallDisk> Disks { get; } = [];

    internal LabFrr? Speaker { get; set; }

    internal LabBird? Router { get; set; }

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        Disks.Add(SmallDisk.Mount(node, megabytes: 16));
    }

    protected override void Unprepare()
    {
        foreach (var node in Nodes)
            node.Agent?.Kill();
        Disks.ForEach(disk => disk.Dispose());
        Speaker?.Dispose();
        Router?.Dispose();
    }
}

/// <summary>The chart's alerts and dashboard, with a real Prometheus and real faults.</summary>
[Trait("Tier", "all")]
public sealed class MonitoringTests(MonitoringLab lab) : IClassFixture<MonitoringLab>
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    private readonly HashSet<string> _fired = [];
    private LabPrometheus? _prometheus;

    private LabPrometheus Prometheus => _prometheus!;

    // One test, because the last two faults can't be undone.
    [SkippableFact]
    public Task Each_alert_fires_on_its_fault_and_each_panel_has_data() => lab.TestAsync(async () =>
    {
        using var prometheus = _prometheus = new LabPrometheus(lab.Nodes);
        MustFire("FabricPodCidrsLow");
        (await FabricTool.RunAsync(lab.First, "cidr", "add", "10.245.0.0/16")).MustEndWith(0);
        MustBeQuiet();

        await ExhaustResourcesAsync();
        await FillIpPoolAsync();
        await FillVirtualNetworkAsync();
        await BreakNodesAsync();
        await BreakRoutingAsync();
        await RecordAConnectionAsync();
        await WithPoliciesAsync();
        LeaveAnAddressUnannounced();

        lab.First.Options["history-server"] = "https://127.0.0.1";
        await RefuseFlowRecordsAsync();
        MustFire("FabricHistoryLags");
        lab.First.Ovs.Ofctl("-O", "OpenFlow15", "add-flow", EndToEndNode.BridgeName, "table=110,priority=999,ip,nw_dst=192.0.2.1,actions=drop");
        MustFire("FabricFlowDrift");
        StoreRecovery.DeleteSqlite(lab);
        MustFire("FabricClusterStoreRebuilt");
        await StoreRecovery.WaitForRebuildAsync(lab.First, after: 0);
        await AppendUnknownEventAsync();
        MustFire("FabricStreamStalled");

        // EncryptedOverlayTests has the other group, which needs the kernel datapath.
        Assert.Equal(LabPrometheus.AlertsOf("fabric"), _fired.Order(StringComparer.Ordinal));
    });

    private async Task ExhaustResourcesAsync()
    {
        var pods = new List<Pod>();
        try
        {
            while (pods.Count < 11)
                pods.Add(await lab.First.AddPodAsync());
            MustFire("FabricPodAddressesLow");

            lab.First.Ovs.Appctl("dpctl/ct-set-limits", "zone=4011,limit=1");
            MustFire("FabricConntrackNearlyFull", meanwhile: () => pods[0].Pings(pods[1].Address));
            lab.First.Ovs.Appctl("dpctl/ct-del-limits", "zone=4011");

            // The agent notices a full disk when it writes.
            lab.Disks[0].Fill();
            foreach (var pod in pods)
                (await pod.DelAsync()).MustSucceed();
            MustFire("FabricJournalUnwritable");
            lab.Disks[0].Free();
        }
        finally
        {
            pods.ForEach(pod => pod.Dispose());
        }
        MustBeQuiet();
    }

    /// <summary>A node's full block is a fault only when the network has no other.</summary>
    private async Task FillVirtualNetworkAsync()
    {
        const string Alerts = """ALERTS{alertname="FabricPodAddressesLow",pool=~"small-.*"}""";
        await lab.CreateNetworkAsync("small", "subnets: [{cidr: 10.9.0.0/29, blockPrefixLength: 30}, {cidr: 'fd09::/125', blockPrefixLength: 126}]");
        using var first = await lab.First.AddPodAsync("small");
        using var second = await lab.First.AddPodAsync("small");
        LabWait.Until(() => Prometheus.Query("""fabric_pool_addresses{state="free",pool=~"small-.*"} offset 3s == 0""").Count == 2,
            "the rules have been evaluated with both blocks full", Long);
        Assert.Empty(Prometheus.Query(Alerts));

        using var inLastBlock = await lab.Second.AddPodAsync("small");
        LabWait.Until(() => Prometheus.Query(Alerts).Count == 2, "the alert fires for both IP families", Long);
        foreach (var pod in (Pod[])[first, second, inLastBlock])
            (await pod.DelAsync()).MustSucceed();
        MustBeQuiet();
    }

    private async Task FillIpPoolAsync()
    {
        PutPool("{cidr: 10.60.0.0/30}");
        using var pod = lab.First.NewPod();
        pod.CniArgs = $"K8S_POD_NAMESPACE=default;K8S_POD_NAME=db;K8S_POD_UID={(await lab.PutPodAsync(lab.First, "db")).Metadata.Uid}";
        await pod.AddWhenReadyAsync();
        MustFire("FabricIPPoolLow");
        PutPool("{cidr: 10.60.0.0/30}, {cidr: 10.60.1.0/24}");
        MustBeQuiet();
        // The other steps' pods must not wait for the pool while the API server is down.
        PutPool("{cidr: 10.60.0.0/30}, {cidr: 10.60.1.0/24}", ns: "none");

        void PutPool(string subnets, string ns = "default") => lab.Server.Apply($$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: PodIPPool
            metadata: {name: db}
            spec: {allocation: Persistent, subnets: [{{subnets}}], namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ns}} } } }
            """);
    }

    /// <summary>The metrics port is no collector, so it answers with a status that must not be retried.</summary>
    private async Task RefuseFlowRecordsAsync()
    {
        lab.First.Options["flow-export"] = $"http://127.0.0.1:{LabPrometheus.MetricsPort}";
        await lab.First.CrashAndRestartAsync();
        using Pod one = await lab.First.AddPodAsync(), other = await lab.First.AddPodAsync();
        MustFire("FabricFlowExportLoss", meanwhile: () => one.Pings(other.Address));
    }

    private async Task BreakNodesAsync()
    {
        lab.Second.Agent!.Kill();
        MustFire("FabricAgentDown");
        MustFire("FabricNodeUnreachable");
        await lab.Second.StartAsync();
        MustBeQuiet();

        lab.Second.Ovs.KillVswitchd();
        MustFire("FabricOpenVSwitchDown");
        MustFire("FabricNodeNotReady");
        MustFire("FabricNodeLagging");
        lab.Second.Ovs.StartVswitchd();
        MustBeQuiet();

        lab.Underlay.SetConnected(lab.Second.Lab, connected: false);
        MustFire("FabricTunnelDown");
        lab.Underlay.SetConnected(lab.Second.Lab, connected: true);
        MustBeQuiet();
    }

    private async Task BreakRoutingAsync()
    {
        var frr = lab.Speaker = new LabFrr(lab.First.Namespace);
        (lab.First.Options["routing-mode"], lab.First.Options["bgp"], lab.First.Options["bgp-dir"]) = ("hybrid", "frr", frr.Folder);
        lab.Server.Apply("{apiVersion: fabric.cni.dev/v1alpha1, kind: BGPPeer, metadata: {name: router}, spec: {address: 10.90.0.210, localASN: 65001}}");
        await lab.First.CrashAndRestartAsync();
        MustFire("FabricDirectPathDown");
        MustFire("FabricBgpSessionDown");
        frr.Stop();
        MustFire("FabricBgpSpeakerDown");

        frr.Start();
        lab.Router = new LabBird(lab.Underlay.Namespace, "10.90.0.210", LabBird.Session("node", $"local as 64512; neighbor {lab.First.Lab.Address} as 65001;"));
        lab.Second.Options["routing-mode"] = "hybrid";
        await lab.Second.CrashAndRestartAsync();
        MustBeQuiet();
    }

    /// <summary>The dashboard's traffic metrics have no series before that. The second node is not restarted afterwards.</summary>
    private async Task RecordAConnectionAsync()
    {
        using Pod client = await lab.Second.AddPodAsync(), server = await lab.Second.AddPodAsync();
        client.MustPing(server.Address);
        LabWait.Until(() => Prometheus.Query("fabric_traffic_connections_total").Count > 0, "the connection is counted", Long);
    }

    private async Task WithPoliciesAsync()
    {
        lab.Server.Apply("""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: isolate, namespace: default}
            spec: {podSelector: {}}
            """);
        await LabWait.UntilAsync(async () => (await lab.First.StateAsync()).Policies.ClusterHasPolicies, "the policy is known", Long);
        lab.Way.SetDown(true);
        await lab.First.CrashAndRestartAsync();
        // A static pod starts without the API server.
        using var pod = await lab.First.AddPodAsync();
        MustFire("FabricPodsClosed");
        lab.Way.SetDown(false);
        MustBeQuiet();

        var dashboard = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(HelmTool.Chart, "monitoring", "dashboard.json")))!;
        foreach (var target in dashboard["panels"]!.AsArray().SelectMany(panel => panel!["targets"]!.AsArray()))
        {
            var query = $"{target!["expr"]}".Replace("$instance", ".*", StringComparison.Ordinal).Replace("$__rate_interval", "10m", StringComparison.Ordinal);
            LabWait.Until(() => Prometheus.Query(query).Count > 0, $"{query} has data", Long);
        }
    }

    private void LeaveAnAddressUnannounced()
    {
        PutPool("nodeSelector: {matchLabels: {edge: none}}");
        lab.Server.Apply("""
            apiVersion: v1
            kind: Service
            metadata: {name: shop, namespace: default}
            spec: {type: LoadBalancer, ports: [{port: 80}]}
            """);
        MustFire("FabricVirtualIpUnannounced");
        PutPool("priority: 0");
        MustBeQuiet();

        void PutPool(string field) => lab.Server.Apply($$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: public}
            spec: {addresses: [10.90.0.100], {{field}} }
            """);
    }

    private async Task AppendUnknownEventAsync()
    {
        await using var store = SqliteClusterStore.Open(lab.First.Options["cluster-store"]["sqlite:".Length..], "default", TimeProvider.System);
        var stream = PersistenceId.Parse("podcidr/default");
        var last = (await store.ReadHeadAsync(stream, default)).LastSequenceNr;
        var unknown = new EventEnvelope
        {
            Stream = stream, SequenceNr = last + 1, CommitId = new CommitId("newer", 1, 1), Hlc = default, WallTime = TimeProvider.System.GetUtcNow(),
            Manifest = "pod-cidr-borrowed/1", Correlation = CorrelationId.None, Crc32C = 0, Payload = "{}"u8.ToArray(),
        };
        await store.AppendAsync(new Append(stream, last, [unknown.WithChecksum()], Durability.Synced, []), default);
    }

    private void MustFire(string alert, Action? meanwhile = null)
    {
        LabWait.Until(() =>
        {
            meanwhile?.Invoke();
            return Prometheus.Firing().Contains(alert);
        }, $"{alert} fires", Long);
        _fired.Add(alert);
    }

    private void MustBeQuiet()
    {
        try
        {
            LabWait.Until(() => Prometheus.Firing().Count == 0, "no alert fires", Long);
        }
        catch (LabException e)
        {
            throw new EndToEndException($"on a healthy cluster, these alerts fire: {string.Join(", ", Prometheus.Firing())}", e);
        }
    }
}
