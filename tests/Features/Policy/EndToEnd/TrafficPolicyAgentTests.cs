using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The first node translates all connections to Services, and the second its pods'.</summary>
public sealed class TrafficPolicyLab() : KubernetesLab(2, isStore: false,
    ("pod-cidr-source", "kubernetes"), ("service-cidr", "10.96.0.0/12"), ("remoting-address", ""))
{
    /// <summary>The API server's address, which is not a node's.</summary>
    public const string Outside = ServerAddress;

    public async Task<Pod> AttachAsync(EndToEndNode node, string name, string serviceAccount)
    {
        Server.Apply($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, namespace: default, labels: {app: {{name}} } }
            spec: {nodeName: {{node.Lab.Name}}, serviceAccountName: {{serviceAccount}}, containers: [{name: main, image: none}]}
            """);
        return await RunPodAsync(node, await Api.GetAsync(PodObject.Resource, "default", name, default));
    }

    public void PutPolicy(string app, string spec) => Server.Apply($$"""
        apiVersion: fabric.cni.dev/v1alpha1
        kind: TrafficPolicy
        metadata: {name: {{app}}, namespace: default, annotations: {fabric.cni.dev/log-drops: "true"} }
        spec: {podSelector: {matchLabels: {app: {{app}} } }, {{spec}} }
        """);

    protected override void Prepare(EndToEndNode node)
    {
        node.Options["services"] = Nodes.Count == 0 ? "all" : "pods";
        base.Prepare(node);
    }

    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        Server.Apply($$"""
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: kubernetes, namespace: default, labels: {kubernetes.io/service-name: kubernetes} }
            addressType: IPv4
            endpoints: [{addresses: [{{ServerAddress}}]}]
            ports: [{name: https, port: {{Server.Port}} }]
            """);
    }
}

/// <summary>TrafficPolicies of a real API server, followed by agents on two nodes.</summary>
[Trait("Feature", "policies")]
[Trait("Tier", "release")]
[Trait("Datapath", "both")]
public sealed class TrafficPolicyAgentTests(TrafficPolicyLab lab) : IClassFixture<TrafficPolicyLab>
{
    private const string ApiService = "10.96.0.1";

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(60);

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task The_remedy_of_why_opens_the_api_server_by_its_cluster_ip_and_nothing_else(bool onlyForPods) => lab.TestAsync(async () =>
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        var (node, otherNode, name) = onlyForPods ? (lab.Second, lab.First, "operator-b") : (lab.First, lab.Second, "operator-a");
        using var client = await lab.AttachAsync(node, name, "default");
        await UntilAsync(() => ReachesApiAsync(client), "the Service of the API server is served");

        lab.PutPolicy(name, "isolate: [Egress]");
        await UntilAsync(async () => !await ReachesApiAsync(client), "the pod is isolated");
        var why = await FabricTool.RunAsync(node, "why", $"default/{name}", "svc/kubernetes", "-o", "json");
        var command = $"{JsonNode.Parse(why.Stdout)!["diagnosis"]!["incidents"]!.AsArray().FirstOrDefault()?["remedy"]?["command"]}";
        Assert.True(command.Contains("apiServer: {}", StringComparison.Ordinal), why.Stdout);
        lab.Server.Apply(command.Split('\'')[1]);

        await UntilAsync(() => ReachesApiAsync(client), "the remedy allows the API server");
        Assert.False(client.Pings($"{otherNode.Lab.Address}") || client.Pings(TrafficPolicyLab.Outside));
    });

    [SkippableFact]
    public Task Outside_nodes_service_accounts_and_deny_rules_apply_on_both_nodes() => lab.TestAsync(async () =>
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        // A policy on each node, because one agent gets the peers from the other.
        lab.PutPolicy("first", "egress: [{to: [{outside: {}}], ports: [{protocol: ICMP, type: 8}]}], ingress: [{from: [{serviceAccounts: [robot]}]}]");
        lab.PutPolicy("second", "ingress: [{from: [{nodeSelector: {}}, {apiServer: {}}]}]");
        using var first = await lab.AttachAsync(lab.First, "first", "default");
        using var second = await lab.AttachAsync(lab.Second, "second", "robot");
        await UntilAsync(() => Task.FromResult(first.Pings(TrafficPolicyLab.Outside) && second.Pings(first.Address)), "outside and the robot are allowed");
        await UntilAsync(() => Task.FromResult(lab.First.Namespace.Pings(second.Address)), "nodes are allowed");
        Assert.False(first.Pings($"{lab.Second.Lab.Address}") || first.Pings(second.Address));
        Assert.False(lab.Second.Namespace.Pings(first.Address));

        lab.PutPolicy("first", "isolate: [], egress: [{action: Deny, to: [{apiServer: {}}]}]");

        await UntilAsync(() => Task.FromResult(first.Pings($"{lab.Second.Lab.Address}") && !first.Pings(TrafficPolicyLab.Outside)
            && lab.First.Log.Contains("egress: denied by TrafficPolicy default/first, egress[0]", StringComparison.Ordinal)), "the Deny rule drops and logs");
        Assert.False(await ReachesApiAsync(first));
        Assert.False(first.Pings(second.Address));
        Assert.Matches(@"TrafficPolicy default/first +egress\[0\] +DENY +API server", (await FabricTool.RunAsync(lab.First, "policies")).MustEndWith(0).Stdout);
        Assert.Matches(@"first +\S+ +True", lab.Server.Real!.Kubectl("get", "trafficpolicies"));
    });

    [SkippableFact]
    public Task An_isolated_pod_reaches_its_node_only_by_a_rule_and_then_also_at_addresses_that_come_later() => lab.TestAsync(async () =>
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        const string Later = "198.51.100.77";
        using var client = await lab.AttachAsync(lab.First, "local", "default");
        lab.PutPolicy("local", "isolate: [Egress]");
        await UntilAsync(() => Task.FromResult(!client.Pings($"{lab.First.Lab.Address}")), "the pod is isolated from its node");
        lab.First.Namespace.MustPing(client.Address);

        lab.PutPolicy("local", "egress: [{to: [{nodeSelector: {}}]}]");
        lab.First.Namespace.Ip("address", "add", $"{Later}/32", "dev", "lo");
        try
        {
            await UntilAsync(() => Task.FromResult(client.Pings($"{lab.First.Lab.Address}") && client.Pings(Later)), "the rule allows both addresses");
            Assert.False(client.Pings(TrafficPolicyLab.Outside));
        }
        finally
        {
            lab.First.Namespace.Ip("address", "delete", $"{Later}/32", "dev", "lo");
        }
    });

    private static async Task<bool> ReachesApiAsync(Pod client)
    {
        using var socket = LabTraffic.Open(client.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        try
        {
            await socket.ConnectAsync(IPAddress.Parse(ApiService), 443, deadline.Token);
            return true;
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException)
        {
            return false;
        }
    }

    private static Task UntilAsync(Func<Task<bool>> condition, string what) => LabWait.UntilAsync(condition, what, s_timeout);
}
