using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.WhatIf;

namespace Fabric.EndToEnd;

/// <summary>Predictions from the records of real agents on two nodes.</summary>
[Trait("Feature", "what-if")]
[Trait("Tier", "all")]
public sealed class WhatIfAgentTests(PolicyLab lab) : IClassFixture<PolicyLab>
{
    private const string Manifest = """
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: db}
        spec:
          podSelector: {matchLabels: {app: tested}}
          ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 80}]}]
        """;

    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(60);

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task Policies_are_tested_by_the_connections_that_all_nodes_have_seen() => lab.TestAsync(async () =>
    {
        var file = Path.Combine(lab.Second.Ovs.Folder, "policy.yaml");
        await File.WriteAllTextAsync(file, Manifest);
        using var db = new PolicyPodProbe("db-g", await lab.AttachAsync(lab.First, "db-g", "tested"));
        using var web = new PolicyPodProbe("web-g", await lab.AttachAsync(lab.Second, "web-g", "web"));
        using var allowed = await web.ConnectAsync(db, 80);
        using var forbidden = await web.ConnectAsync(db, 81);
        const string missed = "default/web-g → default/db-g tcp/81: no rule of NetworkPolicy default/db allows it";
        using (var job = new PolicyPodProbe("job-g", await lab.AttachAsync(lab.First, "job-g", "job")))
        {
            (await job.ConnectAsync(db, 80)).Dispose();
            await LabWait.UntilAsync(async () => ResultOf(await TestAsync(lab.Second)).Missing.IsEmpty, "the agents have found each other", s_deadline);
            // The asked node has neither of the job's ends.
            var all = await TestAsync(lab.Second);
            Assert.Equal(4, all.ExitCode);
            Assert.Equal(["default/job-g → default/db-g tcp/80: no rule of NetworkPolicy default/db allows it", missed], CutBy(all));

        }

        lab.First.Agent!.Terminate();
        Assert.Equal(0, lab.First.Agent.WaitForExit());
        var without = await TestAsync(lab.Second);
        // The client's node has recorded this connection too.
        Assert.Equal((4, missed), (without.ExitCode, Assert.Single(CutBy(without))));
        Assert.Equal(lab.First.Lab.Name, Assert.Single(ResultOf(without).Missing).Node.Value);
        await File.WriteAllTextAsync(file, Manifest.Replace("{port: 80}", "{port: 80}, {port: 81}", StringComparison.Ordinal));
        var uncertain = await TestAsync(lab.Second);
        Assert.Equal((3, 0), (uncertain.ExitCode, CutBy(uncertain).Count()));
        await File.WriteAllTextAsync(file, Manifest);

        // A pod on a node stays in the API until it has ended.
        await lab.Api.PatchAsync(PodObject.Resource, "default", "job-g", new ApiPatch.Merge("""{"status": {"phase": "Succeeded"}}"""u8.ToArray()), "status", default);
        await lab.Api.DeleteAsync(PodObject.Resource, "default", "job-g", null, default);
        await lab.First.StartAsync();
        Assert.Equal(["default/job-g → default/db-g tcp/80: no rule of NetworkPolicy default/db allows it", missed],
            CutBy(await TestAsync(lab.First)));

        Task<ToolRun> TestAsync(EndToEndNode asked) => FabricTool.RunAsync(asked, "what-if", "-f", file, "-o", "json");
    });

    private static WhatIfResult ResultOf(ToolRun run) => JsonSerializer.Deserialize(run.Stdout, WhatIfJson.Default.WhatIfResult)!;

    private static IEnumerable<string> CutBy(ToolRun run) =>
        ResultOf(run).Findings.Where(finding => finding.Effect == Effect.Break).Select(finding => $"{finding.Route()}: {finding.Reason}");
}
