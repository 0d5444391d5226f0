using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Fabric.Agent.Endpoints;
using Fabric.Contracts;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests;

public sealed partial class MetricsTests
{
    private const string Name = "[a-zA-Z_:][a-zA-Z0-9_:]*";
    private const string LabelPair = """[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\n]|\\\\|\\"|\\n)*""" + "\"";

    [Fact]
    public async Task Every_line_of_a_scrape_follows_the_grammar_and_families_are_whole()
    {
        await using var admin = await RunningAdmin.StartAsync();
        admin.Node.WatchesPath("down");
        var metrics = new NodeMetrics("0.1.0");
        metrics.CniAnswered("ADD", 0, TimeSpan.FromMilliseconds(7));
        metrics.CniAnswered("ADD", 11, TimeSpan.FromSeconds(20));
        metrics.AppendOutcomeUnknown();
        await using var server = new MetricsServer(
            admin.Reader, admin.Journal, metrics, [new StateMetrics(), new PolicyMetrics(admin.Reader)], TimeProvider.System, admin);
        await server.StartAsync(new IPEndPoint(IPAddress.Loopback, 0), CancellationToken.None);
        using var client = new HttpClient { BaseAddress = new Uri(server.Address) };

        using var response = await client.GetAsync("/metrics");
        var text = await response.Content.ReadAsStringAsync();

        Assert.Equal("text/plain; version=0.0.4; charset=utf-8", response.Content.Headers.ContentType!.ToString());
        Assert.EndsWith("\n", text, StringComparison.Ordinal);
        var family = "";
        foreach (var line in text.TrimEnd('\n').Split('\n'))
        {
            Assert.Matches(Line(), line);
            if (line.StartsWith("# HELP ", StringComparison.Ordinal))
                family = line.Split(' ')[2];
            else
                Assert.StartsWith(line[0] == '#' ? $"# TYPE {family} " : family, line, StringComparison.Ordinal);
        }
        string[] expected =
        [
            "fabric_cni_requests_total{command=\"ADD\",code=\"11\"} 1", "fabric_cni_request_seconds_bucket{le=\"0.005\"} 0",
            "fabric_cni_request_seconds_bucket{le=\"0.01\"} 1", "fabric_cni_request_seconds_bucket{le=\"+Inf\"} 2",
            "fabric_cni_request_seconds_count 2", "fabric_ports{stage=\"ready\"} 1", "fabric_ports{stage=\"plumbing\"} 0",
            "fabric_pool_addresses{pool=\"pods-v4\",state=\"used\"} 2", "fabric_flows_programmed 2",
            "fabric_reconcile_lag_events 1", "fabric_switch_connected 1", "fabric_journal_appends_unknown_total 1",
            "fabric_members{state=\"up\"} 1", "fabric_members{state=\"unreachable\"} 1", "fabric_members{state=\"down\"} 0",
            "fabric_singleton_holder 0", "fabric_pod_cidr_blocks{cluster_cidr=\"10.244.0.0/16\",state=\"total\"} 256",
            "fabric_pod_cidr_blocks{cluster_cidr=\"10.244.0.0/16\",state=\"assigned\"} 2",
            "fabric_pod_cidr_blocks{cluster_cidr=\"10.244.0.0/16\",state=\"resting\"} 1", "fabric_cluster_streams_stalled 0",
            "fabric_attachments_stranded 0", "fabric_peers 1", "fabric_peer_path_up{peer=\"node-b\"} 0", "fabric_ready 1", "fabric_drift_found_total 0", "fabric_build_info{version=\"0.1.0\"} 1",
            "fabric_actor_restarts_total 0", "fabric_pod_events_dropped_total 0", "fabric_journal_writable 1", "fabric_event_loop_responding 1",
            "fabric_policy_change_seconds_bucket{le=\"30\"} 0", "fabric_policy_pods{state=\"closed\"} 0", "fabric_policy_watches_pods 0",
        ];
        Assert.All(expected, line => Assert.Contains($"\n{line}\n", text, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Policy_drop_counters_accumulate_across_flow_changes()
    {
        var metrics = new NodeMetrics("0.1.0");
        var source = new PolicyMetrics(reader: null!);
        var policies = PolicyState.Empty.Apply(1, new PoliciesChanged("a", [Rule(1, PolicyAction.Accept), Rule(2, PolicyAction.Deny)], [], [], [], [], []));
        Count(0, ("default/a", 100), ("default/b", 10));
        Assert.Equal("0, 0", await DroppedAsync());
        Count(0, ("default/a", 103), ("default/b", 10));
        Assert.Equal("3, 0", await DroppedAsync());
        // The pod b is gone, a's flow was made anew, and c is new.
        Count(0, ("default/a", 5), ("default/c", 1));
        Assert.Equal("9, 0", await DroppedAsync());
        Count(7, ("default/b", 2));
        Assert.Equal("11, 7", await DroppedAsync());

        void Count(long denied, params (string Pod, long Packets)[] pods) => source.CountDrops(metrics, policies, new PolicyCounts(
            new Dictionary<uint, PacketCount> { [1] = new(denied * 1000, 0), [2] = new(denied, 0) },
            pods.ToDictionary(p => new PodDirection(p.Pod, PolicyDirection.Ingress), p => new PacketCount(p.Packets, 0))));

        async Task<string> DroppedAsync() => string.Join(", ", (await TextAsync(metrics)).Split('\n')
            .Where(l => l.StartsWith("fabric_policy_dropped_packets_total{", StringComparison.Ordinal)).Order(StringComparer.Ordinal).Reverse()
            .Select(l => l.Split(' ')[1]));
    }

    private static PolicyRule Rule(uint id, PolicyAction action) => new(id, new PolicyRef("ClusterNetworkPolicy", null, "a"), "egress[0]",
        PolicyDirection.Egress, PolicyTier.Admin, (int)id, action, null, null, null);

    [Fact]
    public async Task A_series_that_is_gone_is_not_exported()
    {
        var metrics = new NodeMetrics("0.1.0");
        metrics.Set("up", "help", "peer", [("a", 1), ("b", 1)]);
        metrics.Set("up", "help", "peer", [("b", 0)]);

        Assert.Equal(["up{peer=\"b\"} 0"], (await TextAsync(metrics)).Split('\n').Where(l => l.StartsWith("up", StringComparison.Ordinal)));
    }

    internal static async Task<string> TextAsync(NodeMetrics metrics) => Encoding.UTF8.GetString(await metrics.ExportAsync(CancellationToken.None));

    [Fact]
    public async Task A_scrape_is_answered_while_the_event_loop_is_stuck()
    {
        await using var admin = await RunningAdmin.StartAsync(new MemoryJournal());
        using var release = new ManualResetEventSlim();
        admin.Loop.Post(_ => release.Wait(), null);
        await using var server = new MetricsServer(
            admin.Reader, admin.Journal, new NodeMetrics("0.1.0"), [new StateMetrics()], TimeProvider.System, admin);
        await server.StartAsync(new IPEndPoint(IPAddress.Loopback, 0), CancellationToken.None);
        using var client = new HttpClient { BaseAddress = new Uri(server.Address) };

        var text = await client.GetStringAsync("/metrics");
        release.Set();

        Assert.Contains("\nfabric_event_loop_responding 0\n", text, StringComparison.Ordinal);
        Assert.Contains("\nfabric_ready 0\n", text, StringComparison.Ordinal);
    }

    [GeneratedRegex("^(# HELP " + Name + " .*|# TYPE " + Name + " (counter|gauge|histogram)|"
        + Name + @"(\{" + LabelPair + "(," + LabelPair + @")*\})? (-?[0-9.]+([eE][+-]?[0-9]+)?|NaN|[+-]Inf))$")]
    private static partial Regex Line();
}
