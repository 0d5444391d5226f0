using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Policy;

namespace Fabric.EndToEnd;

public sealed class PolicyLab() : KubernetesLab(2, isStore: false,
    ("pod-cidr-source", "kubernetes"), ("service-cidr", "10.96.0.0/12"), ("remoting-address", ""), ("metrics-address", "127.0.0.1:9441"))
{
    /// <summary>A pod as scheduler, kubelet and runtime make it together.</summary>
    public async Task<Pod> AttachAsync(EndToEndNode node, string name, string app)
    {
        var pod = node.NewPod();
        PutPod(node, name, app);
        var uid = (await Api.GetAsync(PodObject.Resource, "default", name, default)).Metadata.Uid;
        pod.CniArgs = $"K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={uid}";
        await pod.AddAsync();
        await Api.PatchAsync(PodObject.Resource, "default", name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(
            $$$"""{"status": {"phase": "Running", "podIP": "{{{pod.Address}}}", "podIPs": [{"ip": "{{{pod.Address}}}"}]}}""")), "status", default);
        return pod;
    }

    public void PutPod(EndToEndNode node, string name, string app) => Server.Apply($$$"""
        apiVersion: v1
        kind: Pod
        metadata: {name: {{{name}}}, namespace: default, labels: {app: {{{app}}}}}
        spec: {nodeName: {{{node.Lab.Name}}}, containers: [{name: main, image: none}]}
        """);

    public void PutNamespace(string team) => Server.Apply($$$"""
        apiVersion: v1
        kind: Namespace
        metadata: {name: default, labels: {team: {{{team}}}}}
        """);

    public void LogDrops() => Server.Apply("""
        apiVersion: v1
        kind: Namespace
        metadata: {name: default, annotations: {fabric.cni.dev/log-drops: "true"}}
        """);

    /// <summary>Lets only these peers reach the pods with the label <c>app: db</c>.</summary>
    /// <param name="from">Empty: nobody.</param>
    public void PutPolicy(string from) => Server.Apply($$$"""
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: db, namespace: default}
        spec: {podSelector: {matchLabels: {app: db}}, policyTypes: [Ingress], ingress: [{{{(from.Length == 0 ? "" : $"{{from: [{from}]}}")}}}]}
        """);

    /// <summary>Makes a bridge as a user has it, and has the kinds with which users attach pods to it and isolate them there.</summary>
    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        node.Ovs.AddBridge(UserBridgeLab.Bridge, "standalone");
    }

    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        foreach (var (kind, plural, version) in new[]
        {
            ("NetworkAttachmentDefinition", "network-attachment-definitions", "v1"), ("MultiNetworkPolicy", "multi-networkpolicies", "v1beta1"),
        })
        {
            Server.Apply($$$"""
                apiVersion: apiextensions.k8s.io/v1
                kind: CustomResourceDefinition
                metadata: {name: {{{plural}}}.k8s.cni.cncf.io}
                spec:
                  group: k8s.cni.cncf.io
                  scope: Namespaced
                  names: {kind: {{{kind}}}, plural: {{{plural}}}, singular: {{{kind.ToLowerInvariant()}}}}
                  versions:
                    - name: {{{version}}}
                      served: true
                      storage: true
                      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
                """);
        }
    }

    /// <summary>Isolates the pods with the label <c>app: client</c>, but for one address.</summary>
    /// <param name="to">A block; empty: they reach nobody.</param>
    public void PutEgressPolicy(string to) => Server.Apply($$$"""
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: db, namespace: default}
        spec: {podSelector: {matchLabels: {app: client}}, policyTypes: [Egress], egress: [{{{(to.Length == 0 ? "" : $"{{to: [{{ipBlock: {{cidr: {to}}}}}]}}")}}}]}
        """);

    /// <summary>A Service with the port 443, as written by hand for a database outside.</summary>
    public void PutService(string name, string clusterIp, IPAddress endpoint) => Server.Apply($$$"""
        apiVersion: v1
        kind: Service
        metadata: {name: {{{name}}}, namespace: default}
        spec: {clusterIP: {{{clusterIp}}}, clusterIPs: [{{{clusterIp}}}], ports: [{name: sql, port: 443}]}
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: {{{name}}}, namespace: default, labels: {kubernetes.io/service-name: {{{name}}} }}
        addressType: IPv4
        endpoints: [{addresses: [{{{endpoint}}}]}]
        ports: [{name: sql, port: 5432}]
        """);

    public Task DeletePolicyAsync() => Api.DeleteAsync(NetworkPolicyKind, "default", "db", null, default);

    private static ResourceKind<Fabric.Policy.NetworkPolicyObject> NetworkPolicyKind => Fabric.Policy.NetworkPolicyObject.Resource;
}

/// <summary>Policies of a Kubernetes API, followed by real agents on two nodes.</summary>
[Trait("Feature", "policies")]
[Trait("Tier", "all")]
public sealed partial class PolicyAgentTests(PolicyLab lab) : IClassFixture<PolicyLab>
{
    private const string Web = "{podSelector: {matchLabels: {app: web}}}";

    private const string Changes = "fabric_policy_change_seconds_count";

    private const string Drops = "fabric_policy_dropped_packets_total{direction=\"ingress\"}";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task Policies_labels_and_namespaces_decide_who_reaches_a_pod_on_another_node() => lab.TestAsync(async () =>
    {
        // Across the nodes in both directions, because one agent tells the other who is behind a selector.
        using var db = await lab.AttachAsync(lab.First, "db-a", "db");
        using var web = await lab.AttachAsync(lab.Second, "web-a", "web");
        using var db2 = await lab.AttachAsync(lab.Second, "db-a2", "db");
        using var web2 = await lab.AttachAsync(lab.First, "web-a2", "web");
        web.MustPing(db.Address);
        web2.MustPing(db2.Address);
        var (changes, drops) = (Metric(Changes), Metric(Drops));
        await ChangesAsync(() => lab.PutPolicy(""), reaches: false, "everyone is denied");
        Assert.Equal(changes + 1, Metric(Changes));
        await LabWait.UntilAsync(() => Task.FromResult(Metric(Drops) > drops), "dropped packets are counted", Long);
        Assert.Contains((await NodeAdmin.PoliciesAsync(lab.First)).Pods, p => p is
            { Key: "default/db-a", IngressDropped: > 0, IngressDroppedBytes: > 0, EgressDropped: null });
        await ChangesAsync(() => lab.PutPolicy(Web), reaches: true, "the label is allowed");
        await ChangesAsync(() => Relabel("other"), reaches: false, "the pods have another label");
        await ChangesAsync(() => lab.PutPolicy("{namespaceSelector: {matchLabels: {team: a}}}"), reaches: false, "the namespace has no such label");
        await ChangesAsync(() => lab.PutNamespace("a"), reaches: true, "the namespace has the label");
        await ChangesAsync(() => lab.PutNamespace("b"), reaches: false, "the namespace has lost it");
        await LabWait.UntilAsync(() => Task.FromResult(lab.Nodes.Count(WatchesPods) == 1), "one agent watches all pods for both", Long);
        var (leader, other) = WatchesPods(lab.First) ? (lab.First, lab.Second) : (lab.Second, lab.First);
        var url = $"http://agent/v1/nodes/{leader.Lab.Name}/pod-index?format=2";
        var index = other.Namespace.Run("curl", "-sf", "--unix-socket", other.Options["admin-socket"], url);
        Assert.All([web, web2], pod => Assert.Contains($"\"{pod.Address}\"", index, StringComparison.Ordinal));
        await ChangesAsync(() => lab.PutNamespace("a"), reaches: true, "the other one is told of changes");
        lab.PutPolicy("");
        lab.LogDrops();
        await LabWait.UntilAsync(() => Task.FromResult(!web.Pings(db.Address) && lab.First.Log.Contains(
            "dropped icmp from pod default/web-a to pod default/db-a, ingress: no rule of NetworkPolicy default/db allows it", StringComparison.Ordinal)),
            "the drop is logged with the name of the other node's pod", Long);
        Assert.Contains("no rule of NetworkPolicy default/db allows it",
            (await FabricTool.RunAsync(lab.First, "explain", "drop", "default/web-a", "default/db-a")).MustEndWith(0).Stdout, StringComparison.Ordinal);
        await lab.DeletePolicyAsync();
        await LabWait.UntilAsync(() => Task.FromResult(web.Pings(db.Address)), "the policy is gone", Long);

        async Task ChangesAsync(Action change, bool reaches, string what)
        {
            change();
            await LabWait.UntilAsync(() => Task.FromResult(web.Pings(db.Address) == reaches && web2.Pings(db2.Address) == reaches), what, Long);
        }

        double Metric(string name) => lab.First.Namespace.Run("curl", "-s", "http://127.0.0.1:9441/metrics").Split('\n')
            .Where(l => l.StartsWith(name + " ", StringComparison.Ordinal)).Sum(l => double.Parse(l.Split(' ')[1], CultureInfo.InvariantCulture));

        void Relabel(string app)
        {
            lab.PutPod(lab.Second, "web-a", app);
            lab.PutPod(lab.First, "web-a2", app);
        }
    });

    private static bool WatchesPods(EndToEndNode node) =>
        node.Namespace.Run("curl", "-s", "http://127.0.0.1:9441/metrics").Contains("\nfabric_policy_watches_pods 1\n", StringComparison.Ordinal);

    [SkippableFact]
    public Task An_agent_that_is_killed_under_traffic_lets_no_forbidden_packet_through() => lab.TestAsync(async () =>
    {
        lab.PutPolicy(Web);
        try
        {
            using var db = await lab.AttachAsync(lab.First, "db-b", "db");
            using var web = await lab.AttachAsync(lab.Second, "web-b", "web");
            using var other = await lab.AttachAsync(lab.Second, "other-b", "other");
            using var here = await lab.AttachAsync(lab.First, "other-c", "other");
            await LabWait.UntilAsync(() => Task.FromResult(web.Pings(db.Address)), "the allowed pod gets through", Long);
            using var allowed = RunningPing.Start(web, db.Address);
            using var far = new ForbiddenPing(other, db.Address);
            using var near = new ForbiddenPing(here, db.Address);
            await lab.First.CrashAndRestartAsync();
            lab.Way.SetDown(true);
            await lab.First.CrashAndRestartAsync();
            lab.Way.SetDown(false);
            await LabWait.UntilAsync(
                async () => !(await NodeAdmin.StatusAsync(lab.First)).Conditions.Any(c => c.StartsWith(
                    "policies can't be updated, so the last known ones stay in effect", StringComparison.Ordinal)),
                "the policies are followed again", Long);
            // A lost journal takes with it what policies mean.
            lab.First.Agent!.Kill();
            File.Delete(lab.First.JournalPath);
            await lab.First.StartAsync();
            await far.MustHaveGotNothingAsync();
            await near.MustHaveGotNothingAsync();
            await allowed.MustHaveLostNothingAsync();
        }
        finally
        {
            lab.Way.SetDown(false);
            await lab.DeletePolicyAsync();
        }
    });

    [SkippableFact]
    public Task A_pod_that_is_attached_while_the_api_is_away_is_closed_until_it_answers() => lab.TestAsync(async () =>
    {
        using var peer = await lab.AttachAsync(lab.Second, "peer-d", "web");
        lab.PutPolicy("");
        await LabWait.UntilAsync(async () => (await lab.First.StateAsync()).Policies.ClusterHasPolicies, "a policy is known", Long);
        // Only a pod that the node knew starts without the API server.
        lab.PutPod(lab.First, "new-d", "web");
        var uid = (await lab.Api.GetAsync(PodObject.Resource, "default", "new-d", default)).Metadata.Uid!;
        var stored = Path.Combine(Path.GetDirectoryName(lab.First.JournalPath)!, "pods.json");
        await LabWait.UntilAsync(async () => File.Exists(stored) && (await File.ReadAllTextAsync(stored)).Contains(uid, StringComparison.Ordinal),
            "the pod is stored", Long);
        lab.Way.SetDown(true);
        try
        {
            await lab.First.CrashAndRestartAsync();
            using var pod = await lab.AttachAsync(lab.First, "new-d", "web");
            Assert.False(peer.Pings(pod.Address));
            Assert.False(pod.Pings(peer.Address));
            lab.First.Namespace.MustPing(pod.Address);
            lab.Way.SetDown(false);
            await LabWait.UntilAsync(() => Task.FromResult(peer.Pings(pod.Address)), "the pod is open", Long);
            Assert.Contains("pod default/new-d", lab.First.Log, StringComparison.Ordinal);
        }
        finally
        {
            lab.Way.SetDown(false);
            await lab.DeletePolicyAsync();
        }
    });

    [SkippableFact]
    public Task A_pod_is_isolated_from_its_first_packet_on() => lab.TestAsync(async () =>
    {
        lab.PutPolicy("");
        try
        {
            using var client = await lab.AttachAsync(lab.First, "client-e", "web");
            await LabWait.UntilAsync(async () => (await lab.First.StateAsync()).Policies.HasSynced, "the policies are known", Long);
            for (var number = 0; number < 5; number++)
            {
                using var db = await lab.AttachAsync(lab.First, string.Create(CultureInfo.InvariantCulture, $"db-e{number}"), "db");
                Assert.False(client.Pings(db.Address));
            }
        }
        finally
        {
            await lab.DeletePolicyAsync();
        }
    });

    [SkippableFact]
    public Task An_isolated_pod_reaches_a_service_outside_only_if_its_policies_allow_the_endpoint() => lab.TestAsync(async () =>
    {
        var outside = lab.Second.Lab.Address;
        using var server = LabTraffic.Serve(lab.Second.Namespace, 5432, "outside");
        using var client = await lab.AttachAsync(lab.First, "client-g", "client");
        await ChangesAsync(() => lab.PutService("outside", "10.96.0.77", outside), reaches: true, "the Service is served");
        Assert.Equal($"outside {lab.First.Lab.Address}", await LabTraffic.AskAsync(client.Namespace, "10.96.0.77", 443));
        try
        {
            await ChangesAsync(() => lab.PutEgressPolicy(""), reaches: false, "nothing is allowed");
            var drop = (await FabricTool.RunAsync(lab.First, "explain", "drop", "default/client-g", "10.96.0.77", "--port", "443")).MustEndWith(0).Stdout;
            Assert.Contains("no rule of NetworkPolicy default/db allows it", drop, StringComparison.Ordinal);
            Assert.Contains($"tcp/5432 to {outside}", drop, StringComparison.Ordinal);
            await ChangesAsync(() => lab.PutEgressPolicy($"{outside}/32"), reaches: true, "the endpoint is allowed");
            await ChangesAsync(() => lab.PutEgressPolicy("10.96.0.77/32"), reaches: false, "only the ClusterIP is allowed");
        }
        finally
        {
            await lab.DeletePolicyAsync();
        }

        async Task ChangesAsync(Action change, bool reaches, string what)
        {
            change();
            await LabWait.UntilAsync(
                async () => await LabTraffic.AskAsync(client.Namespace, "10.96.0.77", 443, within: TimeSpan.FromSeconds(1)) is not null == reaches, what, Long);
        }
    });

    /// <summary>Echo requests that nobody may answer.</summary>
    private sealed class ForbiddenPing : IDisposable
    {
        private readonly Process _ping;

        public ForbiddenPing(Pod from, string address) => _ping = Process.Start(new ProcessStartInfo("nsenter")
        {
            ArgumentList = { $"--net={from.Namespace.NetnsPath}", "--", "ping", "-n", "-i", "0.02", address },
            RedirectStandardOutput = true,
        })!;

        public async Task MustHaveGotNothingAsync()
        {
            LabCommand.Run("kill", "-INT", _ping.Id.ToString(CultureInfo.InvariantCulture));
            var text = await _ping.StandardOutput.ReadToEndAsync();
            Assert.Matches(@"[1-9]\d* packets transmitted, 0 received", text);
        }

        public void Dispose()
        {
            if (!_ping.HasExited)
                _ping.Kill();
            _ping.Dispose();
        }
    }
}
