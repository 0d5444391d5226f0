using System.Text.Json.Nodes;
using Fabric.EndToEnd.Incidents;
using Fabric.Kubernetes;
using Fabric.Lab;
using Xunit.Abstractions;

namespace Fabric.EndToEnd;

/// <summary>A policy denies connections on a node that then dies, is deleted, and is installed again. Only that node has recorded the denials.</summary>
[Trait("Tier", "all")]
[Trait("Shard", "native")]
[Trait("Feature", "archive")]
public sealed class DeadNodeTests(ArchiveLab lab, ITestOutputHelper output) : IClassFixture<ArchiveLab>
{
    private string Dead => lab.Second.Lab.Name;

    [SkippableFact]
    public Task A_nodes_history_outlives_it() => lab.TestAsync(async () =>
    {
        await using Scene v4 = new(lab, near: 1, isV6: false), v6 = new(lab, near: 1, isV6: true);
        Scene[] scenes = [v4, v6];
        await Task.WhenAll(scenes.Select(DenyAsync));
        lab.History!.Kill();
        lab.StartHistory();
        var until = await UntilArchivedAsync();
        var original = await AnswersAsync(scenes, until);

        lab.Second.Agent!.Kill();
        await DomainLab.UntilAsync(async () => (await FabricTool.RunAsync(lab.First, "members")).Stdout.Contains("unreachable", StringComparison.Ordinal), "it is unreachable");
        Assert.Equal(original, await AnswersAsync(scenes, until));
        await MustSayAsync("its agent does not answer, so there is no data after", "why", "bystander", "neighbor:8080", "-n", v4.Ns);

        await lab.Api.DeleteAsync(NodeObject.Resource, null, Dead, null, default);
        (await FabricTool.RunAsync(lab.First, "node", "remove", Dead, "--force")).MustEndWith(0);
        await DomainLab.UntilAsync(async () => (await lab.First.StateAsync()).Tunnels.IsEmpty, "it has left");
        Assert.Equal(original, await AnswersAsync(scenes, until));
        foreach (var scene in scenes)
            await AskAboutDeletedAsync(scene);

        await AskWithoutServerAsync(v4.Ns);
        Array.ForEach(scenes, scene => scene.LosePodsOf(lab.Second));
        Directory.Delete(lab.Second.Options["state-dir"], recursive: true);
        await lab.PutNodeAsync(lab.Second);
        await lab.Second.StartAsync();
        await UntilArchivedAsync();
        Assert.Equal(original, await AnswersAsync(scenes, until));
        await MustSayAsync("denied[^$]*it was reinstalled", "observe", "--since", "1h", "--verdict", "denied");
        foreach (var scene in scenes)
        {
            await MustSayAsync($"^✗ .*when its pod ended: NetworkPolicy {scene.Ns}/lock denies it[^$]*created NetworkPolicy[^$]*it was reinstalled",
                "why", "deploy/web", "svc/db", "-n", scene.Ns);
        }
    });

    private async Task DenyAsync(Scene scene)
    {
        await scene.StartAsync();
        var why = new IncidentRun(scene, output);
        await why.WorksAsync();
        scene.PutPolicy("lock", "web", "policyTypes: [Egress]");
        await why.FailsAsync("fails", "policy");
    }

    /// <returns>A time whose records are complete and archived.</returns>
    private async Task<string> UntilArchivedAsync()
    {
        var now = DateTimeOffset.UtcNow;
        await DomainLab.UntilAsync(() =>
        {
            var list = JsonNode.Parse(lab.First.Namespace.Run(
                "curl", "-sS", "--noproxy", "*", "--unix-socket", lab.First.Options["admin-socket"], $"http://fabric/v1/history/segments?node={Dead}"))!;
            return Task.FromResult(list["segments"]?.AsArray().Any(segment => (DateTimeOffset)segment!["id"]!["from"]! > now.AddSeconds(5)) == true);
        }, "the archive is up to date");
        return $"{now:O}";
    }

    private async Task<string> AnswersAsync(Scene[] scenes, string until)
    {
        List<string> answers = [await AskAsync(0, "observe", "--until", until, "--verdict", "denied", "-o", "json")];
        foreach (var scene in scenes)
            answers.Add(await AskAsync(1, "why", "deploy/web", "svc/db", "-n", scene.Ns, "--until", until));
        Assert.All(answers, answer => Assert.Contains("/lock", answer, StringComparison.Ordinal));
        answers.Add($"{JsonNode.Parse(await AskAsync(0, "policies", "--node", Dead, "--at", until, "-o", "json"))!["pods"]}");
        return string.Concat(answers);

        async Task<string> AskAsync(int exitCode, params string[] question) => (await FabricTool.RunAsync(lab.First, question)).MustEndWith(exitCode).Stdout;
    }

    private async Task AskAboutDeletedAsync(Scene scene)
    {
        var pod = $"{scene.Ns}/{Scene.FirstClient}";
        await MustSayAsync($"^✗ .*when its pod ended: NetworkPolicy {scene.Ns}/lock denies it[^$]*its history ends at", "why", "deploy/web", "svc/db", "-n", scene.Ns);
        await MustSayAsync($"NetworkPolicy {scene.Ns}/lock denies it", "why", "-n", scene.Ns);
        await MustSayAsync("against 2 recorded connections on 2 nodes", "what-if", "--delete", "service/db", "-n", scene.Ns);
        await MustSayAsync($"{pod} +{Dead} ", "ip", "history", $"{scene.AddressOf(Scene.FirstClient)}");
        await MustSayAsync($"{scene.AddressOf(Scene.FirstClient)}", "events", pod);
        await MustSayAsync($"{scene.AddressOf(Scene.FirstClient)}", "explain", "port", pod);
    }

    private async Task AskWithoutServerAsync(string ns)
    {
        lab.History!.Kill();
        await MustSayAsync($"the history of node {Dead} is missing: it left the cluster at[^$]*can't be reached", "observe", "--since", "1h", "--verdict", "denied");
        await MustSayAsync($"The history of node {Dead} is missing", "why", "-A");
        await MustSayAsync($"node {Dead}: it has left the cluster", "what-if", "--delete", "service/db", "-n", ns);
        using (var pod = await lab.First.AddPodAsync(ipv6: true))
            lab.First.Namespace.MustPing(pod.Address);
        lab.StartHistory();
    }

    private async Task MustSayAsync(string pattern, params string[] question)
    {
        var run = await FabricTool.RunAsync(lab.First, question);
        output.WriteLine($"$ fabric {string.Join(' ', question)}\n{run.Stdout}{run.Stderr}");
        Assert.Matches(pattern, run.Stdout + run.Stderr);
    }
}
