using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json;
using Fabric.Messages;
using Fabric.Node.Tests;

namespace Fabric.Demo;

/// <summary>The agents as one cluster: one question to all, who is there, and who runs the singletons.</summary>
internal sealed class Agents(Report report, CancellationToken cancellationToken)
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(60);

    /// <param name="meanwhile">What is done, on a node that stays, while the others make sure that the killed agent is gone.</param>
    public async Task RunAsync(IReadOnlyList<Node> nodes, IReadOnlyList<Pod> pods, Func<Node, Task> meanwhile)
    {
        await Wait.UntilAsync(() => nodes.All(asked => nodes.All(member => IsReached(asked, member))), "the agents are one cluster", Within, cancellationToken);
        var holder = nodes.First(n => n.Name == HolderAt(nodes[0]));
        var others = nodes.Where(n => n != holder).ToList();
        var (from, to) = (pods.First(p => p.Node == others[0]), pods.First(p => p.Node == others[1]));
        string[] question = ["why", $"{Sandbox.PodNamespace}/{from.Name}", $"{Sandbox.PodNamespace}/{to.Name}"];
        using var echo = Echo.Open(from.Net.Inside);
        var answer = "";
        await Wait.HoldsAsync(() => echo.Once(to.Address, 1) is not null && (answer = holder.Fabric(question)).StartsWith('✓'), Within, cancellationToken);
        report.Command($"fabric {string.Join(' ', question)}   # on {holder.Name}, which has neither pod", answer);
        report.Line();
        report.Expect(answer.StartsWith($"✓ {question[1]} reaches {question[2]}", StringComparison.Ordinal),
            "one question to any node answers for the cluster");

        await holder.KillAgentAsync(cancellationToken);
        var takeover = TakeOverAsync(holder, others[0]);
        report.Line($"""

               The agent of {holder.Name}, which runs the cluster's singletons, is killed. Until the others are sure that it is gone,
               {others[1].Name} shows how long ADD and DEL take beside the reference plugins.
            """);
        await meanwhile(others[1]);
        report.Line();
        var (seen, moved) = await report.DoAsync("waiting until another node runs the singletons", () => takeover);
        report.Command("fabric members", others[0].Fabric("members"));
        report.Line();
        report.Expect(HolderAt(others[1]) is { } next && next != holder.Name,
            $"the others saw it after {Report.Seconds(seen)}, and {HolderAt(others[1])} runs the singletons after {Report.Seconds(moved)}");
        await report.DoAsync($"starting the agent of {holder.Name} again", async () =>
        {
            holder.StartAgent();
            await holder.WaitUntilReadyAsync(cancellationToken);
        });
    }

    /// <returns>How long it took until another agent no longer reached the killed one, and until the singletons ran elsewhere.</returns>
    private async Task<(TimeSpan Seen, TimeSpan Moved)> TakeOverAsync(Node killed, Node asked)
    {
        var began = Stopwatch.GetTimestamp();
        await Wait.UntilAsync(() => !IsReached(asked, killed), $"{asked.Name} sees that it is gone", Within, cancellationToken);
        var seen = Stopwatch.GetElapsedTime(began);
        await Wait.UntilAsync(() => HolderAt(asked) is { } next && next != killed.Name, "another node runs them", Within, cancellationToken);
        return (seen, Stopwatch.GetElapsedTime(began));
    }

    private static bool IsReached(Node asked, Node member) =>
        Members(asked).FirstOrDefault(m => m.Node.Value == member.Name)?.Agent is { Status: "up", UnreachableFrom.IsEmpty: true };

    private static string? HolderAt(Node asked) => Members(asked).FirstOrDefault(m => m.IsSingleton)?.Node.Value;

    /// <remarks>From the admin socket itself: it is looked at often, and each start of the command would cost a quarter of a second.</remarks>
    private static ImmutableArray<MemberEntry> Members(Node asked)
    {
        using var client = AdminClient.Connect(asked.AdminSocket);
        var answer = client.GetByteArrayAsync(AdminPaths.Members).GetAwaiter().GetResult();
        return JsonSerializer.Deserialize(answer, AdminJson.Default.MembersResult)!.Members;
    }
}
