using System.Text.Json.Nodes;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>After the installation: sends packets between test pods, and traces the same packets through the nodes' flows.</summary>
internal sealed class PodChecks(CheckRun run)
{
    private const string Pods = "test-pods", Service = "echo";

    private readonly KubectlReader _api = new(run.Kubectl);

    public async Task<List<CheckResult>> RunAsync(ClusterNode[] nodes)
    {
        if (nodes.Length == 0)
            return [];
        await using var objects = TemporaryObjects.Restricted(run.Kubectl, run.Installation, run.Interrupted);
        var dns = DnsServiceAsync();
        var pods = await objects.StartAsync(
            [
                objects.NewManifest("v1", "Service", Service, ServiceSpec()),
                .. PolicySpecs().Select(policy => objects.NewManifest("networking.k8s.io/v1", "NetworkPolicy", policy.Key, policy.Value!.DeepClone())),
            ],
            [.. nodes.SelectMany(node => ((string[])["open", "isolated"]).Select(role => (role, PodSpecs.Restricted(run.Installation, node.Name))))],
                run.PodTimeout);
        var pairs =
            nodes.Zip(pods.Chunk(2), (node, batch) => (Node: node, Open: batch[0], Isolated: batch[1], Fault: batch[0].Fault ?? batch[1].Fault)).ToList();
        var results = pairs.ConvertAll(pair => pair.Fault is null
            ? new CheckResult(Pods, pair.Node.Name, CheckStatus.Passed, "start under Pod Security restricted")
            : new CheckResult(Pods, pair.Node.Name, CheckStatus.Failed, $"a test pod does not run: {pair.Fault}", pair.Node.DescribeCommand));
        var running = pairs.Where(pair => pair.Fault is null).ToList();
        var sessions =
            running.SelectMany(pair => new[] { pair.Open, pair.Isolated }).ToDictionary(pod => pod, pod => new ProbeSession(run.Kubectl, pod, run.ProbeToken));
        try
        {
            var listening = Task.WhenAll(sessions.Values.Select(session => session.ListenAsync(PodProbes.Listeners, run.Interrupted)));
            var service = await _api.GetAsync(ServiceObject.Resource, objects.Namespace, Service, run.Interrupted);
            var mtus = sessions.Keys.Zip(await listening).ToDictionary(pod => pod.First, pod => pod.Second.Mtu);
            var plan = new PodProbes(
                [.. running.Select(pair => new TestNode(pair.Node.Name, pair.Open, pair.Isolated, mtus[pair.Open]))],
                [.. (service.Spec?.ClusterIPs ?? []).Select(ip => IpAddress.Parse(ip))], await dns is null ? null : $"{Service}.{objects.Namespace}.svc",
                hasPolicies: !"off".Equals(run.Installation.Options.GetValueOrDefault("network-policy"), StringComparison.OrdinalIgnoreCase),
                isRouted: !"tunnel".Equals(run.Installation.Options.GetValueOrDefault("routing-mode", "tunnel"), StringComparison.OrdinalIgnoreCase));
            var sent = await Task.WhenAll(plan.All().GroupBy(probe => probe.Source).Select(async batch =>
                batch.Zip(await sessions[batch.Key].SendAsync(batch.Select(probe => probe.Probe), run.Interrupted))));
            // Fetch the journals after probing, so that they include the policy and endpoints that applied to the probes.
            await using var traces = await PodTraces.FetchAsync(run, [.. running.Select(pair => pair.Node)]);
            var diagnosis = new PodDiagnosis(run.Installation.Options, [.. sent.SelectMany(batch => batch)])
                { DnsServers = await ReadyEndpointsAsync(await dns) };
            return [.. results, .. await diagnosis.ExplainAsync(traces.TraceAsync), .. plan.Skipped, .. traces.Results];
        }
        finally
        {
            await ProbeSession.CloseAsync(sessions.Values);
        }
    }

    /// <summary>Finds the name of the cluster's DNS Service. CoreDNS keeps kube-dns's label in every distribution.</summary>
    private async Task<string?> DnsServiceAsync() =>
        (await _api.ListAsync(ServiceObject.Resource, new ObjectQuery("kube-system", "k8s-app=kube-dns"), 0, null, null, run.Interrupted))
            .Items.FirstOrDefault()?.Metadata.Name;

    /// <returns>Each endpoint's node name, or its address if it has none.</returns>
    private async Task<string[]> ReadyEndpointsAsync(string? service) => service is null ? [] :
    [
        .. (await _api.ListAsync(EndpointSliceObject.Resource, new ObjectQuery("kube-system", $"{EndpointSliceObject.ServiceNameLabel}={service}"),
                0, null, null, run.Interrupted)).Items.SelectMany(slice => slice.Endpoints ?? []).Where(endpoint => endpoint.Conditions?.Ready != false)
            .Select(endpoint => endpoint.NodeName ?? endpoint.Addresses?.FirstOrDefault()).OfType<string>().Distinct(),
    ];

    private static JsonNode ServiceSpec() => JsonNode.Parse($$$"""
        {
          "selector": {"{{{TemporaryObjects.RoleLabel}}}": "open"}, "ipFamilyPolicy": "PreferDualStack",
          "ports": [{"name": "tcp", "port": {{{PodProbes.Port}}}}, {"name": "udp", "port": {{{PodProbes.Port}}}, "protocol": "UDP"}]
        }
        """)!;

    /// <summary>
    /// The test policies, by name. The last two override a default deny in the Baseline tier, or one that a controller adds to each new namespace.
    /// </summary>
    private static JsonObject PolicySpecs() => JsonNode.Parse($$$"""
        {
          "isolated": {
            "podSelector": {"matchLabels": {"{{{TemporaryObjects.RoleLabel}}}": "isolated"}},
            "ingress": [{"from": [{"podSelector": {"matchLabels": {"{{{TemporaryObjects.RoleLabel}}}": "open"} } }], "ports": [{"port": {{{PodProbes.Port}}}}]}]
          },
          "open": {"podSelector": {"matchLabels": {"{{{TemporaryObjects.RoleLabel}}}": "open"}}, "ingress": [{}]},
          "egress": {"podSelector": {}, "policyTypes": ["Egress"], "egress": [{}]}
        }
        """)!.AsObject();
}
