using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json;
using Fabric.FlowRecords;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.EndToEnd;

/// <summary>Flow records, and the commands that read them, with real agents and a real API server.</summary>
[Trait("Feature", "flow-records")]
[Trait("Tier", "all")]
public sealed class FlowRecordTests(FlowRecordTests.Lab lab) : IClassFixture<FlowRecordTests.Lab>
{
    private const int Port = 8080;

    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(60);

    public sealed class Lab() : KubernetesLab(2, isStore: false, ("pod-cidr-source", "kubernetes"), ("remoting-address", ""), ("services", "pods"),
        ("cluster-cidr", "10.244.0.0/16,fd00:10:244::/48"), ("service-cidr", "10.96.0.0/16,fd00:10:96::/112"))
    {
        public static string ExportOf(EndToEndNode node) => Path.Combine(node.Options["state-dir"], "denied.jsonl");

        protected override IEnumerable<string> PodCidrsOf(EndToEndNode node) => [PodCidrOf(node), $"fd00:10:244:{node.Lab.Index}::/64"];

        protected override void Prepare(EndToEndNode node)
        {
            base.Prepare(node);
            node.Options["flow-export"] = $"file://{ExportOf(node)}?verdict=denied";
        }
    }

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task Records_agree_with_the_traffic_and_with_a_capture() => lab.TestAsync(async () =>
    {
        using var shop = await Shop.CreateAsync(lab, "mix");
        foreach (var (v6, address) in new[] { (false, "10.96.1.1"), (true, "fd00:10:96::101") })
        {
            lab.Server.Apply($$"""
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata: {name: db-{{(v6 ? 6 : 4)}}, namespace: mix, labels: {kubernetes.io/service-name: db-{{(v6 ? 6 : 4)}} } }
                addressType: {{(v6 ? "IPv6" : "IPv4")}}
                endpoints: [{addresses: ['{{(v6 ? shop.Db.AddressV6 : shop.Db.Address)}}']}]
                ports: [{name: probe, protocol: TCP, port: {{Port}} }, {name: mix, protocol: TCP, port: 8081}]
                """);
            lab.Server.Apply($$"""
                apiVersion: v1
                kind: Service
                metadata: {name: db-{{(v6 ? 6 : 4)}}, namespace: mix}
                spec: {clusterIP: '{{address}}', clusterIPs: ['{{address}}'], ipFamilies: [{{(v6 ? "IPv6" : "IPv4")}}],
                  ports: [{name: probe, protocol: TCP, port: 80}, {name: mix, protocol: TCP, port: 81}]}
                """);
            await FabricTool.UntilJournalledAsync(lab.First, address, "8081");
            await UntilAsync(async () => await LabTraffic.AskAsync(shop.Web.Namespace, address, 80) is not null, "the Service answers");
            var flow = (await new TrafficMix(lab.Nodes, shop.Web, shop.Db, v6)
                .CompareAllowedAsync(new IPEndPoint(IPAddress.Parse(address), 81), 8081, LabDatapath.Default.IsKernel)).Flow;
            Assert.Equal(("mix/web", $"mix/db-{(v6 ? 6 : 4)}", "mix/db"), (flow.Source.WorkloadName, flow.Service?.Name, flow.Target.WorkloadName));
        }
        // One node's records name the other node's pods too, as an export needs it.
        Assert.All((await TrafficMix.AnswerAsync(lab.First)).Records.Where(r => r.Flow.Source.Namespace == "mix" && r.Flow.Port == 8081),
            record => Assert.Equal("db-0", record.Flow.Target.Pod));

        var top = (await ObserveAsync("--since", "10m", "--service", "mix/db-6", "--port", "81", "--top", "workloads", "-o", "json")).Json["top"]!.AsArray();
        Assert.Equal(("mix/web", "mix/db", 7), ((string?)top.Single()!["source"], (string?)top[0]!["target"], (int)top[0]!["counts"]!["connections"]!));
    });

    [SkippableFact]
    public Task Traffic_through_a_second_NIC_is_recorded_once() => lab.TestAsync(async () =>
    {
        using var shop = await Shop.CreateAsync(lab, "nics");
        await SecondNicTraffic.CompareAsync(shop.Web);
    });

    [SkippableFact]
    public Task A_denial_names_its_rule_and_its_cause_after_policy_and_pods_are_gone() => lab.TestAsync(async () =>
    {
        using (var shop = await Shop.CreateAsync(lab, "denial"))
        {
            lab.Server.Apply(Isolation("denial", ""));
            await UntilAsync(async () => await shop.AskAsync() is null, "the policy is in force");
            var denied = await Task.WhenAll(new[] { false, true }.Select(v6 => new TrafficMix(lab.Nodes, shop.Web, shop.Db, v6).CompareDeniedAsync()));
            Assert.All(denied, record => Assert.Equal("no rule of NetworkPolicy denial/db allows it", record.Flow.Ingress?.Reason));
            await lab.Api.DeleteAsync(NetworkPolicyObject.Resource, "denial", "db", null, default);
            await UntilAsync(async () => await shop.AskAsync() is not null, "the policy is gone");
            await Task.WhenAll(shop.Web.DelAsync(), shop.Db.DelAsync());
        }
        await UntilAsync(() => Task.FromResult(File.Exists(Lab.ExportOf(lab.Second))
            && File.ReadAllText(Lab.ExportOf(lab.Second)).Contains("9006", StringComparison.Ordinal)),
            "the denial is exported");
        Assert.All(File.ReadLines(Lab.ExportOf(lab.Second)),
            line => Assert.Equal(TrafficVerdict.Denied, JsonSerializer.Deserialize(line, TrafficJson.Default.TrafficRecord)!.Flow.Verdict));
        await lab.Second.CrashAndRestartAsync();
        await NodeAdmin.WaitForMembersAsync(lab.Nodes);
        await UntilAsync(async () => (await FabricTool.RunAsync(lab.First, "observe", "--since", "1s")).ExitCode == 0, "the restarted agent answers");

        var table = await ObserveAsync("--since", "1h", "-n", "denial", "--verdict", "denied", "--port", "9006");
        Assert.Matches(@"denial/web-7d4b9-x2x9z +denial/db-0 +- +tcp/9006 +3 .* DENIED +no rule of NetworkPolicy denial/db", table.Stdout);
        Assert.Contains($"{lab.Second.Lab.Name} recorded no new connections for", table.Stderr, StringComparison.Ordinal);
        foreach (var family in (string[])["10.244.0.0/16", "fd00:10:244::/48"])
        {
            var why = await FabricTool.RunAsync(lab.First, "observe", "-n", "denial", "--verdict", "denied", "--address", family, "--why");
            Assert.Contains("kubectl created NetworkPolicy denial/db", why.MustEndWith(1).Stdout, StringComparison.Ordinal);
        }
    });

    [SkippableTheory]
    [InlineData("policy")]
    [InlineData("namespace")]
    [Trait("Tier", "release")]
    public Task Audit_mode_lets_traffic_pass_and_records_what_would_be_dropped(string annotated) => lab.TestAsync(async () =>
    {
        const string Audit = "fabric.cni.dev/audit: 'true'";
        var ns = $"audited-{annotated}";
        using var shop = await Shop.CreateAsync(lab, ns, annotated == "namespace" ? Audit : "");
        lab.Server.Apply(Isolation(ns, annotated == "policy" ? Audit : ""));
        await UntilAsync(async () => (await NodeAdmin.PoliciesAsync(lab.Second)).Audited.Any(policy => policy.Namespace == ns), "the policy is audited");

        Assert.All(await Task.WhenAll(shop.AskAsync(), shop.AskAsync(v6: true)), Assert.NotNull);
        await UntilAsync(async () => (await TrafficMix.RecordsAsync(lab.Nodes)).Where(r => r.Flow is { Verdict: TrafficVerdict.Audit, Port: Port })
            .Count(r => r.Flow.Ingress!.Policy == $"NetworkPolicy {ns}/db") == 2, "both families have an audit record");

        lab.Server.Apply($"{{apiVersion: v1, kind: Namespace, metadata: {{name: {ns}, annotations: {{fabric.cni.dev/audit: 'false'}}}}}}");
        lab.Server.Apply(Isolation(ns, "fabric.cni.dev/audit: 'false'"));
        await UntilAsync(async () => await shop.AskAsync() is null, "the policy is enforced");
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task Suggested_policies_pass_the_test_and_allow_only_the_recorded_traffic() => lab.TestAsync(async () =>
    {
        using var shop = await Shop.CreateAsync(lab, "suggested");
        using var other = LabTraffic.Serve(shop.Db.Namespace, Port + 1, "other");
        Assert.NotNull(await shop.AskAsync(v6: true));

        var file = Path.Combine(lab.First.Options["state-dir"], "suggested.yaml");
        var yaml = (await FabricTool.RunAsync(lab.First, "policy", "suggest", "-n", "suggested")).MustEndWith(0).Stdout;
        await File.WriteAllTextAsync(file, yaml);
        Assert.NotEqual(0, (int)(await FabricTool.RunAsync(lab.First, "what-if", "-f", file, "-o", "json")).MustEndWith(0).Json["requests"]!);

        foreach (var policy in yaml.Split("---\n"))
            lab.Server.Apply(policy);
        await UntilAsync(async () => await LabTraffic.AskAsync(shop.Web.Namespace, shop.Db.Address, Port + 1) is null, "another port is closed");
        foreach (var v6 in (bool[])[false, true])
            await UntilAsync(async () => await shop.AskAsync(v6) is not null, "the recorded traffic passes");
    });

    [SkippableFact]
    public Task Observe_shows_new_traffic_live() => lab.TestAsync(async () =>
    {
        using var shop = await Shop.CreateAsync(lab, "live");
        using var deadline = new CancellationTokenSource(s_deadline);
        using var observe = Process.Start(new ProcessStartInfo(Shipped.Tool, ["observe", "-n", "live", "--admin-socket", lab.First.Options["admin-socket"], "-p", "7000"])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        try
        {
            Assert.StartsWith("Showing new traffic", await observe.StandardError.ReadLineAsync(deadline.Token), StringComparison.Ordinal);
            await LabTraffic.AskAsync(shop.Web.Namespace, shop.Db.Address, 7000);
            Assert.Contains("live/web-7d4b9-x2x9z → live/db-0 tcp/7000  1 new", await observe.StandardOutput.ReadLineAsync(deadline.Token), StringComparison.Ordinal);
        }
        finally
        {
            observe.Kill();
            await observe.WaitForExitAsync();
        }
    });

    private static string Isolation(string ns, string annotations) => $$"""
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: db, namespace: {{ns}}, annotations: { {{annotations}} } }
        spec: {podSelector: {matchLabels: {app: db} }, policyTypes: [Ingress]}
        """;

    private async Task<ToolRun> ObserveAsync(params string[] arguments) => (await FabricTool.RunAsync(lab.First, ["observe", .. arguments])).MustEndWith(0);

    private static Task UntilAsync(Func<Task<bool>> holds, string what) => LabWait.UntilAsync(holds, what, s_deadline);

    /// <summary>A namespace with a Deployment's pod on the first node, which reaches a StatefulSet's pod on the second.</summary>
    private sealed record Shop(Pod Web, Pod Db, IDisposable Server) : IDisposable
    {
        public static async Task<Shop> CreateAsync(Lab lab, string ns, string annotations = "")
        {
            lab.Server.Apply($"{{apiVersion: v1, kind: Namespace, metadata: {{name: {ns}, annotations: {{ {annotations} }}}}}}");
            var db = await AttachAsync(lab, lab.Second, ns, "db-0", "app: db, controller-revision-hash: db-55f");
            var shop = new Shop(await AttachAsync(lab, lab.First, ns, "web-7d4b9-x2x9z", "app: web, pod-template-hash: 7d4b9"), db, LabTraffic.Serve(db.Namespace, Port, "db"));
            await UntilAsync(async () => await shop.AskAsync() is not null, "the pods reach each other");
            await UntilAsync(async () => (await FabricTool.RunAsync(lab.First, "status", "--all-nodes")).ExitCode == 0, "the agents reach each other");
            return shop;
        }

        public Task<string?> AskAsync(bool v6 = false) => LabTraffic.AskAsync(Web.Namespace, v6 ? Db.AddressV6 : Db.Address, Port);

        public void Dispose()
        {
            Server.Dispose();
            Web.Dispose();
            Db.Dispose();
        }

        private static async Task<Pod> AttachAsync(Lab lab, EndToEndNode node, string ns, string name, string labels)
        {
            lab.Server.Apply($$"""
                apiVersion: v1
                kind: Pod
                metadata: {name: {{name}}, namespace: {{ns}}, labels: { {{labels}} } }
                spec: {nodeName: {{node.Lab.Name}}, containers: [{name: main, image: none}]}
                """);
            var pod = node.NewPod(ipv6: true);
            pod.CniArgs = $"K8S_POD_NAMESPACE={ns};K8S_POD_NAME={name};K8S_POD_UID={(await lab.Api.GetAsync(PodObject.Resource, ns, name, default)).Metadata.Uid}";
            await pod.AddAsync();
            await lab.Api.PatchAsync(PodObject.Resource, ns, name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(
                $$"""{"status": {"phase": "Running", "podIP": "{{pod.Address}}", "podIPs": [{"ip": "{{pod.Address}}"}, {"ip": "{{pod.AddressV6}}"}]} }""")), "status", default);
            return pod;
        }
    }
}

/// <summary>Flow records without Kubernetes and without policies, where the host translates Services.</summary>
[Trait("Feature", "flow-records")]
[Trait("Tier", "release")]
public sealed class FlowRecordHostTests(NftablesServiceLab lab) : IClassFixture<NftablesServiceLab>
{
    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_connection_through_the_hosts_rules_is_one_record_with_its_endpoint(bool v6) => lab.TestAsync(async () =>
    {
        var service = ServiceLab.ClusterIp(ServiceNumber.Remote, v6);
        for (var connection = 0; connection < 3; connection++)
            Assert.NotNull(await LabTraffic.AskDatagramAsync(lab.Client.Namespace, service, 80, 20_000 + connection));

        var client = IpAddress.Parse(v6 ? lab.Client.AddressV6 : lab.Client.Address);
        TrafficRecord[] records = [];
        await LabWait.UntilAsync(async () => (records = [.. (await TrafficMix.RecordsAsync(lab.Nodes))
            .Where(r => r.Flow.Source.Address == client && r.Flow.Protocol == PortRange.Udp)]).Sum(r => r.Counts.ReplyPackets) >= 3,
                "the connections are recorded");
        var (flow, counts) = (Assert.Single(records).Flow, records[0].Counts);
        Assert.Equal((service, v6 ? lab.Remote.AddressV6 : lab.Remote.Address, 3L), ($"{flow.Service?.Address}", $"{flow.Target.Address}", counts.Connections));
    });
}
