using System.Net;
using Fabric.Lab;
using Fabric.Policy;
using Xunit.Abstractions;

namespace Fabric.EndToEnd.Incidents;

/// <summary>Policies and DNS break a connection that worked.</summary>
[Trait("Tier", "all")]
[Trait("Feature", "diagnosis")]
public sealed class PolicyIncidentTests(IncidentLab lab, ITestOutputHelper output) : IncidentTestBase(lab, output)
{
    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_new_policy_denies_the_pod_behind_a_Service() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.PutPolicy("lock", "db");
        await why.FailsAsync("fails", "policy", $"kubectl created NetworkPolicy {scene.Ns}/lock");
        await OtherCommandsTakeTheSameNamesAsync(scene);
        why.PasteRemedy();
        await why.WorksAsync();
        Assert.False(await Scene.ReachesAsync(scene["bystander"].Namespace, scene.AddressOf("db-0"), Scene.TargetPort));
    });

    [SkippableFact]
    public Task A_rule_is_edited() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        scene.PutPolicy("db", "db", From("web"));
        await why.WorksAsync();
        scene.PutPolicy("db", "db", From("web-v2"));
        await why.FailsAsync("fails", "policy", "spec.ingress[0].from[0].podSelector.matchLabels.app: web → web-v2");
        scene.PutPolicy("db", "db", From("web"));
    });

    [SkippableFact]
    public Task The_allowing_policy_is_deleted() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        scene.PutPolicy("allow", "db", From("web"));
        scene.PutPolicy("lock", "db");
        await why.WorksAsync();
        await scene.Lab.Api.DeleteAsync(NetworkPolicyObject.Resource, scene.Ns, "allow", null, default);
        await why.FailsAsync("fails", "policy", $"NetworkPolicy {scene.Ns}/allow was deleted");
        why.PasteRemedy();
    });

    [SkippableFact]
    public Task The_client_is_relabelled() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        scene.PutPolicy("db", "db", From("web"));
        await why.WorksAsync();
        await scene.RelabelAsync(Scene.FirstClient, "renamed");
        await why.FailsAsync("fails", "policy", "metadata.labels.app: web → renamed");
        why.PasteRemedy();
    });

    [SkippableFact]
    public Task A_rollout_brings_pods_with_other_labels() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        scene.PutPolicy("db", "db", From("web"));
        await why.WorksAsync();
        await scene.AddPodAsync("web-58c6b7d9f4-m8t2z", "frontend", scene.Near);
        await scene.DeletePodAsync(Scene.FirstClient);
        await why.FailsAsync("fails", "policy", "web-58c6b7d9f4-m8t2z has the labels app=frontend");
        why.PasteRemedy();
    });

    /// <remarks>Modelled on kubernetes/kubernetes#47797.</remarks>
    [SkippableFact]
    public Task The_namespace_loses_its_label() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        scene.PutPolicy("db", "db", "ingress: [{from: [{namespaceSelector: {matchLabels: {team: shop}}}]}]");
        await why.WorksAsync();
        scene.PutNamespace("other");
        await why.FailsAsync("fails", "policy", "metadata.labels.team: shop → other");
        scene.PutNamespace("shop");
    });

    /// <remarks>Modelled on application-stacks/runtime-component-operator#606.</remarks>
    [SkippableFact]
    public Task A_rule_has_the_port_of_the_Service() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.PutPolicy("web", "web", "policyTypes: [Egress], egress: [{ports: [{port: 80}]}]");
        await why.FailsAsync("fails", "policy", "Policies see the endpoint's port 8080");
        why.PasteRemedy();
    });

    [SkippableFact]
    public Task Both_ends_are_isolated() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.PutPolicy("db", "db");
        await UntilDeniedAsync(scene["bystander"], "db-0");
        scene.PutPolicy("web", "web", "policyTypes: [Egress]");
        await UntilDeniedAsync(scene.Client, "neighbor");
        await why.FailsAsync("fails", "policy", "The policies of both ends deny it. To allow just this:");
        why.PasteRemedy();

        Task UntilDeniedAsync(Pod client, string server) => DomainLab.UntilAsync(
            async () => !await Scene.ReachesAsync(client.Namespace, scene.AddressOf(server), Scene.TargetPort), $"a policy denies connections to {server}");
    });

    [SkippableFact]
    public Task A_pod_may_not_reach_the_node_port_of_another_node() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        var nodePort = new IPEndPoint(scene.AddressOf(scene.Far), scene.NodePort);
        scene.Question = ["deploy/web", $"{nodePort}"];
        scene.Call(nodePort.Address, nodePort.Port);
        await why.WorksAsync();
        scene.PutPolicy("web", "web", "policyTypes: [Egress]");
        await why.FailsAsync("fails", "policy", $"port: {Scene.TargetPort}");
        why.PasteRemedy();
        await why.WorksAsync();
        Assert.False(await Scene.ReachesAsync(scene.Client.Namespace, scene.AddressOf("neighbor"), Scene.TargetPort));
    });

    [SkippableFact]
    public Task A_policy_denies_an_external_client_of_a_node_port() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        scene.CallFromOutside(scene.AddressOf(scene.Near), scene.NodePort);
        await why.WorksAsync();
        scene.PutPolicy("lock", "db");
        await why.FailsAsync("fails", "policy", $"cidr: \"{scene.Question[0]}/");
        why.PasteRemedy();
    });

    [SkippableFact]
    public Task A_pod_may_not_reach_a_LoadBalancer_IP() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        var address = await scene.PutLoadBalancerAsync();
        scene.Question = ["deploy/web", $"{new IPEndPoint(address, Scene.Port)}"];
        scene.Call(address, Scene.Port);
        await why.WorksAsync();
        scene.PutPolicy("web", "web", "policyTypes: [Egress]");
        await why.FailsAsync("fails", "policy", $"port: {Scene.TargetPort}");
        why.PasteRemedy();
    });

    [SkippableFact]
    public Task A_policy_denies_the_pod_behind_a_host_port() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await scene.AddPodAsync("collector", "collector", scene.Far, hasHostPort: true);
        var hostPort = new IPEndPoint(scene.AddressOf(scene.Far), scene.HostPort);
        scene.Question = ["deploy/web", $"{hostPort}"];
        scene.Call(hostPort.Address, hostPort.Port);
        await why.WorksAsync();
        scene.PutPolicy("lock", "collector");
        await why.FailsAsync("fails", "policy", $"NetworkPolicy {scene.Ns}/lock", "\"app\": \"web\"");
        why.PasteRemedy();
    });

    [SkippableFact]
    public Task A_cluster_wide_rule_denies_the_client() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        await why.WorksAsync();
        Put("Deny");
        await why.FailsAsync("fails", "policy", $"from pods app=web in namespace {scene.Ns}", $"kubectl edit clusternetworkpolicy {scene.Ns}");
        Put("Accept");

        void Put(string action) => scene.Lab.Server.Apply($$"""
            apiVersion: policy.networking.k8s.io/v1beta1
            kind: ClusterNetworkPolicy
            metadata: {name: {{scene.Ns}} }
            spec:
              tier: Admin
              priority: 10
              subject: {pods: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{scene.Ns}} } }, podSelector: {matchLabels: {app: db} } } }
              ingress: [{action: {{action}}, from: [{namespaces: {} }]}]
            """);
    });

    /// <remarks>Modelled on kubernetes/website#38267.</remarks>
    [SkippableFact]
    [Trait("Tier", "release")]
    public Task An_egress_policy_blocks_DNS() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        scene.Question = ["deploy/web", $"http://db.{scene.Ns}.svc.cluster.local"];
        scene.TryAsync = () => VisitAsync(scene, DomainLab.ClusterDns(scene.IsV6), "api.example.test", scene.ClusterIp, Scene.Port);
        await why.WorksAsync();
        scene.PutPolicy("web", "web", "policyTypes: [Egress], egress: [{ports: [{port: 8080}]}]");
        await why.FailsAsync("fails", "policy", "its DNS lookup fails", "kube-system/kube-dns");
        scene.PutPolicy("web", "web", "policyTypes: [Egress], egress: [{ports: [{port: 8080}, {port: 53, protocol: UDP}]}]");
    });

    /// <remarks>Modelled on coredns/coredns#2514.</remarks>
    [SkippableFact]
    public Task The_resolver_answers_with_an_error() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        scene.Question = ["deploy/web", "api.example.test:8080"];
        scene.TryAsync = () => VisitAsync(scene, DomainLab.Scripted(scene.IsV6), "api.example.test", IncidentLab.External(scene.IsV6), Scene.TargetPort);
        scene.Lab.Answer(1, ttl: 300);
        await why.WorksAsync();
        scene.Lab.Script = query => DnsWire.Answer(query) is var empty ? [.. empty[..3], (byte)(empty[3] | 2), .. empty[4..]] : [];
        await why.FailsAsync("fails", "lookup", "SERVFAIL for api.example.test");
        scene.Lab.Answer(1, ttl: 300);
    }, isExclusive: true);

    private static string From(string app) => $$"""ingress: [{from: [{podSelector: {matchLabels: {app: {{app}} } } }]}]""";

    private static async Task<bool> VisitAsync(Scene scene, string resolver, string name, IPAddress address, int port) =>
        await LabDns.AskAsync(scene.Client.Namespace, resolver, DnsWire.Query(name, scene.IsV6), within: TimeSpan.FromSeconds(2)) is { } answer
        && DnsWire.AddressesOf(answer).Count > 0 && await Scene.ReachesAsync(scene.Client.Namespace, address, port);

    /// <summary>Asks the client's node, while a policy isolates the server on the other node.</summary>
    private static async Task OtherCommandsTakeTheSameNamesAsync(Scene scene)
    {
        var (ns, server) = (scene.Ns, $"{scene.Ns}/db-0");
        (string Line, string Expected)[] questions =
        [
            ($"trace deploy/web svc/db -n {ns}", $"{ns}/{Scene.FirstClient} → {scene.ClusterIp}, tcp port {Scene.Port}"),
            ($"explain drop deploy/web svc/db -n {ns}", $"✗ dropped on {scene.Far.Lab.Name}: no rule of NetworkPolicy {ns}/lock allows it"),
            ($"explain drop {ns}/web svc/db", "✗ "),
            ($"explain drop {ns}/web db-0:{Scene.TargetPort}", $"NetworkPolicy {ns}/lock"),
            ($"observe sts/db -A --since 10m --address {scene.AddressOf("db-0")}", server),
            ($"events sts/db -n {ns} --limit 100", server),
            ($"events svc/db -n {ns}", server),
            ($"timeline {ns}/sts/db", server),
            ($"policies {ns}/db", $"NetworkPolicy {ns}/lock"),
            ($"ports {scene.AddressOf("db-0")} -A --at now", server),
        ];
        foreach (var (line, expected) in questions)
        {
            var run = await FabricTool.RunAsync(scene.Near, line.Split(' '));
            Assert.True(run.Stdout.Contains(expected, StringComparison.Ordinal), $"fabric {line}: {run}");
        }
    }
}
