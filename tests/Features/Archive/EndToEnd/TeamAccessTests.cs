using System.Diagnostics;
using System.Text.RegularExpressions;
using Fabric.Archive;
using Fabric.EndToEnd.Incidents;
using Fabric.Lab;
using Xunit.Abstractions;

namespace Fabric.EndToEnd;

/// <summary>Who may ask through the history server, and what.</summary>
[Collection(KubeletLab.Users)] // Like those labs, this one links the test process to its underlay, and only one can at a time.
[Trait("Tier", "all")]
[Trait("Feature", "archive")]
public sealed class TeamAccessTests(TeamLab lab, ITestOutputHelper output) : IClassFixture<TeamLab>
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(2);

    [SkippableFact]
    public Task Only_the_API_server_can_name_a_user() => lab.TestAsync(() =>
    {
        var server = $"https://{ServiceLab.Outside}:{HistoryApi.Port}{HistoryApi.AgentPath(lab.First.Lab.Name)}/v1/ports";
        var agent = $"https://{lab.First.Lab.Address}:{HistoryApi.AgentPort}/v1/ports";
        Assert.Contains("coredns", Curl(server, "front-proxy/front-proxy-client"), StringComparison.Ordinal);

        // Its authority with another name, and its name from the cluster's ordinary authority.
        new LabAuthority(Path.Combine(lab.Cluster.Folder, "front-proxy")).Issue("other");
        lab.Cluster.KubeconfigFor("front-proxy-client");
        foreach (var certificate in new[] { null, "front-proxy/other", "front-proxy-client" })
            Assert.All([server, agent], url => Assert.Throws<LabException>(() => Curl(url, certificate)));
        var anonymous = $"https://127.0.0.1:{lab.Cluster.Port}{new Uri(server).AbsolutePath}";
        Assert.Contains("error: 403", Assert.Throws<LabException>(() => Curl(anonymous, null)).Message, StringComparison.Ordinal);
        return Task.CompletedTask;
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_role_opens_one_namespace_until_it_is_revoked() => lab.TestAsync(async () =>
    {
        lab.Cluster.Kubectl("create", "namespace", "revoked");
        var user = lab.AddUser("alice", "revoked");
        await MustSayAsync(user, "observe --since 1h -n revoked", 0, "no flow record");
        await MustSayAsync(user, "observe --since 1h -n kube-system", 3, "not allowed to query namespace kube-system");
        await MustSayAsync(user, "observe --since 8d -n revoked", 2, "at most 168 hours");
        var raw = Assert.Throws<LabException>(() => lab.Cluster.Kubectl("--kubeconfig", user, "get", "--raw", $"{HistoryApi.AgentPath("-")}/v1/ports"));
        Assert.Contains("Forbidden", raw.Message, StringComparison.Ordinal);

        using var live = Process.Start(lab.Plugin(user, "observe -n revoked"))!;
        try
        {
            Assert.StartsWith("Showing new traffic", await live.StandardError.ReadLineAsync().WaitAsync(s_deadline), StringComparison.Ordinal);
            lab.Cluster.Kubectl("delete", "rolebinding", "alice", "-n", "revoked");
            Assert.Contains("alice has no role", await live.StandardError.ReadToEndAsync().WaitAsync(s_deadline), StringComparison.Ordinal);
        }
        finally
        {
            live.Kill(entireProcessTree: true);
        }

        await MustSayAsync(user, "observe --since 1h -n revoked", 3, "not allowed to query");
    });

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task A_cluster_viewer_reads_everything_and_changes_nothing() => lab.TestAsync(async () =>
    {
        await using var scene = await DeniedSceneAsync();
        var (user, node) = (lab.AddUser("bob", null), lab.First.Lab.Name);
        await MustSayAsync(user, "why -A", 1, $"{scene.Ns}/lock denies it");
        await MustSayAsync(user, $"--node {node} ports", 0, "kube-system/coredns");
        await MustSayAsync(user, $"explain port {scene.Ns}/db-0", 0, $"{scene.AddressOf("db-0")}");
        await MustSayAsync(user, $"--node {lab.Second.Lab.Name} policies --at now", 0, $"{scene.Ns}/lock");
        await MustSayAsync(user, $"what-if --delete netpol/lock -n {scene.Ns} --fail-on opened", 4, $"\\+ any pod → {scene.Ns}/db-0 all ports");
        foreach (var change in new[] { $"node drain {node}", $"node remove {node} --force", "upgrade finalize", "network delete blue", "encryption rotate --all" })
            await MustSayAsync(user, change, 1, "your access is read-only");

        using var ui = Process.Start(lab.Plugin(user, "ui"))!;
        try
        {
            var url = await ui.StandardOutput.ReadLineAsync().WaitAsync(s_deadline);
            if (url is null)
                Assert.Fail($"kubectl fabric ui has ended: {await ui.StandardError.ReadToEndAsync().WaitAsync(s_deadline)}");
            using var browser = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            Assert.Contains("Fabric", await browser.GetStringAsync(url), StringComparison.Ordinal);
        }
        finally
        {
            if (!ui.HasExited)
                LabCommand.Run("kill", $"{ui.Id}");
            await ui.WaitForExitAsync().WaitAsync(s_deadline);
        }

        Assert.Matches("user=\"bob\" .*/v1/journal", await File.ReadAllTextAsync(lab.HistoryLog));
    });

    [SkippableFact]
    public Task A_new_namespace_does_not_inherit_the_history_of_its_name() => lab.TestAsync(async () =>
    {
        var scene = await DeniedSceneAsync();
        var (user, before) = (lab.AddUser("carol", scene.Ns), $"{DateTime.UtcNow:O}");
        await MustSayAsync(user, $"why {scene.Ns}/deploy/web svc/db", 1, "lock denies it");
        await scene.DisposeAsync();

        // As the namespace controller would.
        lab.Cluster.Kubectl("delete", "networkpolicies,endpointslices,rolebindings", "--all", "-n", scene.Ns);
        lab.Cluster.Kubectl("delete", "namespace", scene.Ns, "--wait=false");
        await MustSayAsync(user, $"why -n {scene.Ns}", 3, "not allowed to query");
        var finalized = Path.Combine(lab.Cluster.Folder, "finalized.json");
        await File.WriteAllTextAsync(finalized, $$"""{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "{{scene.Ns}}"}, "spec": {} }""");
        lab.Cluster.Kubectl("replace", "--raw", $"/api/v1/namespaces/{scene.Ns}/finalize", "-f", finalized);
        scene.PutNamespace("new");

        user = lab.AddUser("dave", scene.Ns);
        (string Question, int ExitCode, string Answer)[] questions =
        [
            ("why", 1, "no pod of namespace"), ("why deploy/web svc/db", 1, "no pod of Deployment"),
            ("observe --since 1h", 0, "(?s)^no flow record.*was created at"),
            ("policy suggest", 1, "no labelled pod"), ($"policies --at {before}", 2, "was created at"), ($"why --until {before}", 2, "was created at"),
        ];
        foreach (var (question, exitCode, answer) in questions)
            await MustSayAsync(user, $"{question} -n {scene.Ns}", exitCode, answer);
    });

    [SkippableFact]
    public Task A_dead_server_is_unregistered_and_a_dead_agent_is_replaced() => lab.TestAsync(async () =>
    {
        await using var scene = await DeniedSceneAsync();
        var user = lab.AddUser("erin", scene.Ns);
        lab.History!.Kill();
        try
        {
            await LabWait.UntilAsync(async () => await ApiServiceObject.FindAsync(lab.Api, default) is null, "the APIService is deleted", s_deadline);
            await MustSayAsync(user, $"why -n {scene.Ns}", 3, "the history server, which runs your queries, is down");
        }
        finally
        {
            lab.StartHistory();
            await lab.UntilRegisteredAsync();
        }

        var at = $"{DateTime.UtcNow:O}";
        lab.Second.Agent!.Terminate();
        await DomainLab.UntilAsync(() => SaysAsync(user, $"why deploy/web svc/db -n {scene.Ns}", 1, "lock denies it"), "another agent answers");
        await MustSayAsync(user, $"policies --at {at} -n {scene.Ns}", 0, $"{lab.Second.Lab.Name}:[^$]*/lock");
        await lab.Second.StartAsync();
        await DomainLab.UntilAsync(() => SaysAsync(user, $"policies -n {scene.Ns}", 0, "/lock"), "the agents reach each other again");
    });

    private async Task<Scene> DeniedSceneAsync()
    {
        var scene = new Scene(lab, near: 0, isV6: false) { HasBystander = false };
        await scene.StartAsync();
        var why = new IncidentRun(scene, output);
        await why.WorksAsync();
        scene.PutPolicy("lock", "db");
        await why.FailsAsync("fails", "policy");
        return scene;
    }

    private string Curl(string url, string? certificate) => LabCommand.Run("curl",
    [
        "-sSfk", "--noproxy", "*", "-H", "X-Remote-User: admin", "-H", "X-Remote-Group: system:masters", url,
        .. certificate is null ? [] : new[] { "--cert", $"{lab.Cluster.Folder}/{certificate}.pem", "--key", $"{lab.Cluster.Folder}/{certificate}.key" },
    ]);

    private async Task MustSayAsync(string user, string question, int exitCode, string pattern) =>
        Assert.True(await SaysAsync(user, question, exitCode, pattern), $"kubectl fabric {question} must end with {exitCode}, and say {pattern}");

    private async Task<bool> SaysAsync(string user, string question, int exitCode, string pattern)
    {
        var run = await FabricTool.RunAsync(lab.Plugin(user, question));
        output.WriteLine($"$ {question}\n{run}");
        return run.ExitCode == exitCode && Regex.IsMatch(run.Stdout + run.Stderr, pattern);
    }
}
