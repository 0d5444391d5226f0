using System.Text.Json;
using Fabric.Diagnosis;
using Fabric.Lab;
using Fabric.WhatIf;

namespace Fabric.EndToEnd;

/// <summary>The guide's example with real kubelets and controllers, where the agents have only the rights of the shipped chart.</summary>
[Collection(nameof(GuideLab))]
[Trait("Feature", "what-if")]
[Trait("Tier", "all")]
public sealed class KubeletWhatIfTests(GuideLab lab)
{
    private const string Guide = "guides/what-if.md";
    private const int Port = 80;

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task A_selector_that_misses_its_pods_breaks_as_predicted() => lab.TestAsync(async () =>
    {
        lab.Manual.Run(Guide, "Start two pods");
        try
        {
            var (web, db) = (await RunningAsync("web"), await RunningAsync("db-"));
            var clusterIp = lab.Manual.Shell("kubectl get service db -n shop -o jsonpath={.spec.clusterIP}");
            using var server = LabTraffic.Serve(db, Port, "db");
            await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(web, clusterIp, Port) is not null, "the Service answers", Long);

            lab.Manual.Run(Guide, "Evaluate a change");

            lab.Manual.Shell("kubectl get all -n shop -o yaml >live.yaml");
            Assert.Empty(Predict("-f live.yaml").Changes);
            lab.Manual.Shell("""
                kubectl patch deployment db -n shop -p '{"spec": {"template": {"metadata": {"labels": {"version": "v2"}}}}}' --dry-run=client -o yaml >db.yaml
                """);
            Assert.Equal((Effect.Rollout, Cause.NoEndpoint), FailureOf(Predict("-f new.yaml -f db.yaml")));
            Assert.Equal((Effect.Break, Cause.NoEndpoint), FailureOf(Predict("-n shop --delete deploy/db")));

            lab.Manual.Shell("kubectl replace -f new.yaml");
            await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(web, clusterIp, Port) is null
                && lab.Manual.Shell("kubectl fabric why -n shop web svc/db -o json || true").Contains("\"noEndpoint\"", StringComparison.Ordinal),
                "why names the predicted cause", Long);
            lab.MustLackNoRight();
        }
        finally
        {
            lab.Manual.Shell("kubectl delete -n shop --all deployments,pods,services --now");
        }
    });

    private static (Effect, Cause?) FailureOf(WhatIfResult result) =>
        Assert.Single(result.Findings.Where(finding => finding.From == "shop/web").Select(finding => (finding.Effect, finding.Cause)));

    private WhatIfResult Predict(string arguments) =>
        JsonSerializer.Deserialize(lab.Manual.Shell($"kubectl fabric what-if {arguments} -o json || true"), WhatIfJson.Default.WhatIfResult)!;

    /// <summary>Other guides have pods of the same names in other namespaces.</summary>
    private async Task<LabNamespace> RunningAsync(string prefix) => (await lab.RunningAsync(prefix, ns: "shop"))[0].Network!;
}
