using System.Net;
using Fabric.EndToEnd.Incidents;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The guide's failures with real kubelets and controllers. The lab's image is idle, so the test plays the client and the server.</summary>
[Collection(nameof(GuideLab))]
[Trait("Tier", "all")]
[Trait("Feature", "diagnosis")]
public sealed class KubeletWhyTests(GuideLab lab)
{
    private const string Guide = "guides/why.md", Namespace = "blog", ClusterDns = "10.96.0.10";
    private const int Port = 80;
    private const byte NoSuchName = 3;

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(500), s_deadline = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task The_guides_failures_get_the_answers_that_it_shows() => lab.TestAsync(async () =>
    {
        lab.Manual.Run(Guide, "Start a client and a server");
        try
        {
            var (web, db) = ((await lab.RunningAsync("web", ns: Namespace))[0], (await lab.RunningAsync("db", ns: Namespace))[0]);
            await BreakServiceAsync(web.Network!, db.Network!);
            await MistypeNameAsync(web.Network!);
        }
        finally
        {
            lab.Manual.Shell($"kubectl delete -n {Namespace} --all pods,services --now; kubectl delete -n kube-system service/kube-dns --ignore-not-found");
        }
    });

    private async Task BreakServiceAsync(LabNamespace web, LabNamespace db)
    {
        var clusterIp = lab.Manual.Shell($"kubectl get service db -n {Namespace} -o jsonpath={{.spec.clusterIP}}").Trim();
        using var server = LabTraffic.Serve(db, Port, "db");
        await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(web, clusterIp, Port) is not null, "the Service answers", s_deadline);
        await using var client = new BackgroundLoop(s_pause, () => LabTraffic.AskAsync(web, clusterIp, Port));
        lab.Manual.Run(Guide, "Ask about a connection");

        var answer = lab.Manual.Run(Guide, "Read the answer");
        lab.Manual.Shell(answer.Split('\n').Single(line => line.TrimStart().StartsWith("kubectl patch", StringComparison.Ordinal)));
        AwaitRepair();
        lab.Manual.Run(Guide, "The Service has no endpoints");
        AwaitRepair();

        server.Dispose();
        lab.Manual.Run(Guide, "Nothing listens");
    }

    private async Task MistypeNameAsync(LabNamespace web)
    {
        using var resolver = new ScriptedDns(lab.Underlay.Namespace, IPAddress.Parse(ServiceLab.Outside), query => DnsWire.Error(query, NoSuchName));
        LabCoreDns.AddService(lab.Cluster, ServiceLab.Outside);
        await LabWait.UntilAsync(async () => await LabDns.AskAsync(web, ClusterDns, DnsWire.Query("example.org", v6: false)) is not null,
            "the cluster's DNS answers", s_deadline);
        string[] searchList = [$"dv.{Namespace}.svc.cluster.local", "dv.svc.cluster.local", "dv.cluster.local", "dv"];
        await using var client = new BackgroundLoop(s_pause, async () =>
        {
            foreach (var name in searchList)
                await LabDns.AskAsync(web, ClusterDns, DnsWire.Query(name, v6: false));
        });
        lab.Manual.Run(Guide, "The DNS lookup fails");
    }

    private void AwaitRepair() => LabWait.Until(
        () => lab.Manual.Shell($"kubectl fabric why web svc/db -n {Namespace} || true").StartsWith('✓'), "the connection works again", s_deadline);
}
