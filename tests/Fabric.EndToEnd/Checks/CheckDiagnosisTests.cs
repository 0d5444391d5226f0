using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>What <c>fabric check</c> says about an installed cluster with one fault: its cause, and nothing else.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed class CheckDiagnosisTests(GuideLab lab) : IClassFixture<GuideLab>
{
    internal const string ClusterPolicy = """
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata: {name: clusternetworkpolicies.policy.networking.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}}
        spec:
          group: policy.networking.k8s.io
          scope: Cluster
          names: {kind: ClusterNetworkPolicy, plural: clusternetworkpolicies}
          versions:
            - {name: v1beta1, served: true, storage: true, subresources: {status: {}},
               schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
        """;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(3);

    /// <summary>One test, because the last faults leave the cluster broken.</summary>
    [SkippableFact]
    public Task Each_fault_is_named_and_a_default_deny_is_none() => lab.TestAsync(() =>
    {
        lab.Cluster.Apply(ClusterPolicy);
        var manual = lab.Manual;
        using (LabCoreDns.Start(lab.Cluster, lab.Underlay, KubeletLab.ServerAddress))
        {
            DenyAll("Baseline");
            Assert.Empty(Problems(Check()));
            DenyAll("Admin");
            var results = Check();
            Assert.Empty(Problems(results));
            Assert.Contains("across-nodes skipped ClusterNetworkPolicy default-deny denies traffic of the test pods", results);
            manual.Shell("kubectl delete clusternetworkpolicy default-deny");

            // As a firewall does that is started later, it keeps the agents' existing connections.
            WhileDropping("input", "tcp dport 9442 ct state new",
                () => Assert.StartsWith("agent-port failed TCP port 9442 of node2", Assert.Single(Problems(Check())), StringComparison.Ordinal));
        }

        manual.Shell("kubectl delete endpointslice -n kube-system kube-dns");
        Assert.Equal(["dns failed the cluster's DNS Service has no ready endpoint"], Problems(Check()));

        // The kubelet's own connections go on.
        WhileDropping("output", $"tcp dport {lab.Cluster.Port} ct state new", () =>
        {
            lab.Nodes[1].Namespace.Run("sh", "-ec", $"ss -Htnp dport = {lab.Cluster.Port} | awk '/fabric-node/ {{ sub(/.*:/, \"\", $4); print $4 }}' | "
                + "while read -r port; do nft add rule inet planted planted tcp sport \"$port\" reject with tcp reset; done");
            LabWait.Until(() => manual.Shell("kubectl fabric --node node2 status || true").Contains("FAILING", StringComparison.Ordinal),
                "the agent has lost the API server", s_timeout);
            var problems = Problems(Check("--nodes node2"));
            Assert.Contains(problems, problem => problem.StartsWith("agents failed its requests to the API server fail", StringComparison.Ordinal));
            Assert.Contains(problems, problem => problem.StartsWith("api-server failed the node can't connect to https://", StringComparison.Ordinal));
        });

        lab.Kubelets[0].Runtime.Kill();
        manual.Shell("kubectl wait node/node1 --for=condition=Ready=False --timeout=3m");
        Assert.Contains(Problems(Check("--nodes node1 --pod-timeout 5")),
            problem => problem.Contains("the Node is NotReady: container runtime is down", StringComparison.Ordinal));
        return Task.CompletedTask;
    });

    private static string[] Problems(string[] results) => [.. results.Where(result => result.Split(' ')[1] is "failed" or "warning")];

    private string[] Check(string arguments = "") =>
    [
        .. JsonNode.Parse(lab.Manual.Shell($"fabric check {arguments} -o json || [ $? = 1 ]"))!["results"]!.AsArray()
            .Select(result => $"{result!["check"]} {result["status"]} {result["message"]}").Distinct(),
    ];

    private void DenyAll(string tier)
    {
        lab.Cluster.Apply($$$"""
            apiVersion: policy.networking.k8s.io/v1beta1
            kind: ClusterNetworkPolicy
            metadata: {name: default-deny}
            spec:
              tier: {{{tier}}}
              priority: 1000
              subject: {namespaces: {}}
              ingress: [{action: Deny, from: [{namespaces: {}}]}]
              egress: [{action: Deny, to: [{networks: [0.0.0.0/0]}]}]
            """);
        lab.Manual.Shell("kubectl wait clusternetworkpolicy/default-deny --for=condition=fabric.cni.dev/Accepted --timeout=2m");
    }

    private void WhileDropping(string hook, string match, Action check)
    {
        var network = lab.Nodes[1].Namespace;
        network.Run("nft", $"table inet planted {{ chain planted {{ type filter hook {hook} priority 0; {match} drop; }}; }}");
        check();
        network.Run("nft", "delete table inet planted");
    }
}
