using Fabric.Archive;
using Fabric.EndToEnd.Incidents;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The guides' examples with real kubelets: the chart's server, its certificates and its volume.</summary>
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
        await FollowTeamsGuideAsync();
        manual.Shell("kubectl create rolebinding alice-fabric -n default --clusterrole fabric-namespace-viewer --user alice");
        var alice = lab.Cluster.KubeconfigFor("alice", isLocal: true);

        lab.Cluster.Apply("{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: lock, namespace: default}, spec: {podSelector: {}}}");
        var (client, server) = (await StartPodAsync("report", doomed), await StartPodAsync("db", doomed));
        await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(client.Network!, $"{server.Addresses[0]}", 80) is null
            && Ask("observe --since 1h --verdict denied").Contains(server.Name, StringComparison.Ordinal), "the denial is recorded", s_deadline);

        // Its agent stops, and its pods stay attached.
        manual.Shell($"kubectl label node {kept} kept=yes");
        manual.Shell("helm upgrade fabric charts/fabric -n fabric-system --reset-then-reuse-values --set nodeSelector.kept=yes");
        lab.WaitForAgents();
        manual.Shell($"kubectl delete node {doomed}; kubectl delete pod {client.Name} {server.Name} --force --ignore-not-found");
        LabWait.Until(() => Ask($"why {client.Name} {server.Name}:80").Contains("when its pod ended: NetworkPolicy default/lock denies it", StringComparison.Ordinal),
            "the archive has the cause", s_deadline);
        manual.Run("guides/history-server.md", "Ask about a deleted node");

        // An unavailable APIService would block this for as long as the server is down.
        manual.Shell("kubectl create namespace short; kubectl scale -n fabric-system deployment/fabric-history --replicas 0");
        manual.Shell($"kubectl wait apiservice/{HistoryApi.ServiceName} --for=delete --timeout=2m");
        manual.Shell("kubectl delete namespace short --timeout=3m");

        string ReadCertificate() => manual.Shell("kubectl get secret -n fabric-system fabric-history-agent -o jsonpath={.data}");

        string Ask(string question) => manual.Shell($"kubectl fabric --kubeconfig {alice} {question} 2>&1 || true");
    });

    private async Task FollowTeamsGuideAsync()
    {
        const string Guide = "guides/teams.md";
        lab.Manual.Run(Guide, "Grant access");
        lab.Manual.Run(Guide, "Start two teams' pods");
        var web = (await lab.RunningAsync("web", ns: "shop"))[0].Network!;
        lab.Manual.Shell("kubectl wait -n bank --for=condition=Ready pod/vault --timeout=2m");
        var vault = lab.Manual.Shell("kubectl get service vault -n bank -o jsonpath={.spec.clusterIP}").Trim();
        await using (new BackgroundLoop(TimeSpan.FromSeconds(1), () => LabTraffic.AskAsync(web, vault, 80)))
            lab.Manual.Run(Guide, "Ask");
        lab.Manual.Run(Guide, "See who asked");
    }

    private async Task<LabSandbox> StartPodAsync(string name, string node)
    {
        lab.Manual.Shell($$"""kubectl run {{name}} --image nginx:1.27 --overrides '{"spec": {"nodeName": "{{node}}"} }'""");
        return (await lab.RunningAsync(name))[0];
    }
}
