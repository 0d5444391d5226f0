using Fabric.Archive;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The guide's example with real kubelets: the chart's server, its certificates and its volume.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
[Trait("Feature", "archive")]
public sealed class KubeletArchiveTests(GuideLab lab) : IClassFixture<GuideLab>
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(2);

    [SkippableFact]
    public Task A_team_learns_the_cause_of_a_failure_whose_pods_and_node_are_gone() => lab.TestAsync(async () =>
    {
        var (manual, kept, doomed) = (lab.Manual, lab.Nodes[0].Name, lab.Nodes[1].Name);
        KubeletHistoryServer.Add(lab);
        var certificate = ReadCertificate();
        manual.Shell("helm upgrade fabric charts/fabric -n fabric-system --reset-then-reuse-values");
        Assert.Equal(certificate, ReadCertificate());
        manual.Run("guides/teams.md", "Grant access");
        var alice = lab.Cluster.KubeconfigFor("alice", isLocal: true);

        lab.Cluster.Apply("{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: lock, namespace: default}, spec: {podSelector: {}}}");
        var pods = await lab.PodsAsync("web", "db");
        var (client, server) = (pods[2], pods[3]);
        await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(client.Network!, $"{server.Addresses[0]}", 80) is null
            && Ask("observe --since 1h --verdict denied").Contains(server.Name, StringComparison.Ordinal), "the denial is recorded", s_deadline);

        // Its agent stops, and its pods stay attached.
        manual.Shell($"kubectl label node {kept} kept=yes");
        manual.Shell("helm upgrade fabric charts/fabric -n fabric-system --reset-then-reuse-values --set nodeSelector.kept=yes");
        lab.WaitForAgents();
        manual.Shell($"kubectl delete node {doomed}; kubectl delete daemonset web db; kubectl delete pod {client.Name} {server.Name} --force --ignore-not-found");
        LabWait.Until(() => Ask($"why {client.Name} {server.Name}:80").Contains("when its pod ended: NetworkPolicy default/lock denies it", StringComparison.Ordinal),
            "the archive has the cause", s_deadline);

        // An unavailable APIService would block this for as long as the server is down.
        manual.Shell("kubectl create namespace short; kubectl scale -n fabric-system deployment/fabric-history --replicas 0");
        manual.Shell($"kubectl wait apiservice/{HistoryApi.ServiceName} --for=delete --timeout=2m");
        manual.Shell("kubectl delete namespace short --timeout=3m");

        string ReadCertificate() => manual.Shell("kubectl get secret -n fabric-system fabric-history-agent -o jsonpath={.data}");

        string Ask(string question) => manual.Shell($"kubectl fabric --kubeconfig {alice} {question} 2>&1 || true");
    });
}
