using System.Text.Json.Nodes;
using Fabric.CommandLine;
using Fabric.Lab;
using Xunit.Abstractions;

namespace Fabric.EndToEnd.Incidents;

/// <summary>Asks <c>fabric why</c> before, during and after a failure, while the application keeps trying.</summary>
internal sealed class IncidentRun(Scene scene, ITestOutputHelper output)
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(3), s_detailDeadline = TimeSpan.FromSeconds(30);

    private JsonNode? _answer;
    private (string Cause, string From)? _incident;

    public async Task WorksAsync()
    {
        await DomainLab.UntilAsync(scene.TryAsync, "the application works");
        await UntilAsync(scene.Question, scene.TryAsync, "works", answer => $"{answer["status"]}" == "works");
    }

    /// <param name="phrases">Parts of the text that the person on call needs.</param>
    public async Task FailsAsync(string status, string cause, params string[] phrases)
    {
        await DomainLab.UntilAsync(async () => !await scene.TryAsync(), "the application fails");
        await UntilAsync(scene.Question, scene.TryAsync, $"{status} only because of {cause}",
            answer => $"{answer["status"]}" == status && Lasting(answer).All(incident => $"{incident["cause"]}" == cause)
                && (cause is "mtu" or "switchDown" or "conntrackFull" || IsExternal || Lasting(answer).Any(incident => (long)incident["attempts"]! > 0)));
        var failing = _answer!;
        _incident = (cause, $"{failing["incidents"]![0]!["from"]}");
        output.WriteLine(await AwaitTextAsync(phrases));

        await TeamGetsAsync(cause);
        if (!IsExternal)
            await UntilAsync([], scene.TryAsync, "lists the cause for the namespace", answer => Lasting(answer).Any(i => $"{i["cause"]}" == cause));
        if (scene.HasBystander)
        {
            await UntilAsync(["bystander", $"neighbor:{Scene.TargetPort}"],
                () => Scene.ReachesAsync(scene["bystander"].Namespace, scene.AddressOf("neighbor"), Scene.TargetPort), "finds no fault beside it",
                answer => $"{answer["status"]}" == "works" && answer["incidents"]!.AsArray().Count == 0);
        }
        _answer = failing;
    }

    /// <summary>Runs the remedy's command in a shell.</summary>
    public void PasteRemedy() => LabCommand.Run("env", $"KUBECONFIG={scene.Lab.Server.AdminKubeconfig}",
        $"PATH={Path.GetDirectoryName(KubeProxyLab.Program)}:/usr/bin:/bin", "sh", "-ec", $"{_answer!["incidents"]![0]!["remedy"]!["command"]}");

    public async Task IsRepairedAsync()
    {
        await WorksAsync();
        var (cause, from) = _incident!.Value;
        Assert.True(_answer!["incidents"]!.AsArray().Any(past => $"{past!["cause"]}" == cause && past["from"] is not null
            && string.CompareOrdinal($"{past["to"]}", from) > 0), $"the past incident of {from} is not named with its start and end: {_answer}");
    }

    /// <summary>No node records what an external client sends if the host drops it.</summary>
    private bool IsExternal => !scene.Question[0].Contains('/', StringComparison.Ordinal);

    private static IEnumerable<JsonNode> Lasting(JsonNode answer) =>
        answer["incidents"]!.AsArray().OfType<JsonNode>().Where(incident => incident["to"] is null);

    /// <summary>The namespace's team sees less of the evidence, and must be told the same cause.</summary>
    private async Task TeamGetsAsync(string cause)
    {
        var start = FabricTool.StartInfo(scene.Near, ["why", .. scene.Question, "-o", "json"]);
        start.Environment[TeamScope.Variable] = new TeamScope(scene.Ns, DateTimeOffset.UnixEpoch, TimeSpan.FromDays(1)).ToVariable();
        var answer = (await FabricTool.RunAsync(start)).Json["diagnosis"]!;
        Assert.True(Lasting(answer).Any(incident => $"{incident["cause"]}" == cause), $"the team is not told of {cause}: {answer}");
    }

    /// <summary>Flow records may name the cause seconds before probes add their details. Every answer until then must be a failure.</summary>
    private async Task<string> AwaitTextAsync(string[] phrases)
    {
        var text = "";
        try
        {
            await LabWait.UntilAsync(async () =>
            {
                text = (await AskAsync(scene.Question)).MustEndWith(1).Stdout;
                Assert.StartsWith("✗ ", text, StringComparison.Ordinal);
                if (phrases.All(phrase => text.Contains(phrase, StringComparison.Ordinal)))
                    return true;
                await scene.TryAsync();
                return false;
            }, $"fabric why says '{string.Join("' and '", phrases)}'", s_detailDeadline);
        }
        catch (LabException e)
        {
            throw new EndToEndException($"{e.Message}\n{text}", e);
        }
        return text;
    }

    private Task<ToolRun> AskAsync(string[] arguments) => FabricTool.RunAsync(scene.Near, ["why", .. arguments, "-n", scene.Ns]);

    private async Task UntilAsync(string[] question, Func<Task<bool>> attempt, string what, Func<JsonNode, bool> holds)
    {
        try
        {
            await LabWait.UntilAsync(async () =>
            {
                await attempt();
                var run = await AskAsync([.. question, "-o", "json"]);
                return run.Stdout.Length > 0 && holds(_answer = run.Json["diagnosis"]!);
            }, $"fabric why {string.Join(' ', question)} on {scene.Near.Lab.Name} {what}", s_deadline);
        }
        catch (LabException e)
        {
            var last = await AskAsync(question);
            var records = await FabricTool.RunAsync(scene.Near, "observe", "--all-nodes", "--since", "20s");
            throw new EndToEndException($"{e.Message}\n{last.Stdout}{last.Stderr}\n{records.Stdout}{records.Stderr}", e);
        }
    }
}
