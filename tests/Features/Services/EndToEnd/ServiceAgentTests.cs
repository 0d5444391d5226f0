using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Two nodes without kube-proxy's rules, whose agents serve their pods.</summary>
public sealed class ServiceAgentLab() : KubernetesLab(2, isStore: false,
    ("pod-cidr-source", "kubernetes"), ("service-cidr", "10.96.0.0/12"), ("services", "pods"))
{
    internal const string Web = "10.96.0.80";

    internal const int PodPort = 8080;

    /// <summary>The Service <see cref="Web"/>, port 80.</summary>
    internal void PutWeb(params IEnumerable<Pod> endpoints) => PutWeb("TCP", endpoints);

    internal void PutWeb(string protocol, params IEnumerable<Pod> endpoints) => PutWeb(protocol, 80, endpoints);

    internal void PutWeb(string protocol, int port, params IEnumerable<Pod> endpoints) => Server.Apply($$$"""
        apiVersion: v1
        kind: Service
        metadata: {name: web, namespace: default}
        spec: {clusterIP: {{{Web}}}, clusterIPs: [{{{Web}}}], ports: [{name: http, port: {{{port}}}, protocol: {{{protocol}}}}]}
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: web, namespace: default, labels: {kubernetes.io/service-name: web}}
        addressType: IPv4
        endpoints: [{{{string.Join(", ", endpoints.Select(pod => $"{{addresses: [{pod.Address}]}}"))}}}]
        ports: [{name: http, port: {{{PodPort}}}, protocol: {{{protocol}}}}]
        """);
}

[CollectionDefinition(nameof(ServiceAgentLab))]
public sealed class ServiceAgentLabFixture : ICollectionFixture<ServiceAgentLab>;

/// <summary>Services of a Kubernetes API, served by real agents.</summary>
[Collection(nameof(ServiceAgentLab))]
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed partial class ServiceAgentTests(ServiceAgentLab lab)
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [SkippableFact]
    public Task Pods_reach_a_Service_by_its_endpoints_of_now_also_after_a_restart_without_the_api() => lab.TestAsync(async () =>
    {
        using var client = await lab.First.AddPodAsync();
        using var near = await lab.First.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var nearServer = LabTraffic.Serve(near.Namespace, ServiceAgentLab.PodPort, "near");
        using var farServer = LabTraffic.Serve(far.Namespace, ServiceAgentLab.PodPort, "far");

        lab.PutWeb(near);
        await AnswersAsync($"near {client.Address}", "the endpoint of this node answers and sees the client");
        lab.PutWeb(far);
        await AnswersAsync($"far {client.Address}", "the endpoint has changed");
        var shown = (await FabricTool.RunAsync(lab.First, "services", "default/web")).MustEndWith(0).Stdout;
        Assert.Contains($"{far.Address}:{ServiceAgentLab.PodPort}", shown, StringComparison.Ordinal);
        await FabricTool.UntilJournalledAsync(lab.First, "default/web", far.Address);

        lab.Way.SetDown(true);
        try
        {
            await lab.First.CrashAndRestartAsync();
            Assert.Equal($"far {client.Address}", await AskAsync());
        }
        finally
        {
            lab.Way.SetDown(false);
        }
        lab.PutWeb(near);
        await AnswersAsync($"near {client.Address}", "the restarted agent follows changes");

        Task<string?> AskAsync() => LabTraffic.AskAsync(client.Namespace, ServiceAgentLab.Web, 80);

        Task AnswersAsync(string answer, string what) => LabWait.UntilAsync(async () => await AskAsync() == answer, what, Long);
    });
}
