using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class AgentClusterLab() : EndToEndLab(3, ("remoting-address", ""));

/// <summary>The agents are one Akka cluster: they see each other, one of them runs the singletons, and any answers for all.</summary>
public sealed class AgentClusterTests(AgentClusterLab lab) : IClassFixture<AgentClusterLab>
{
    private static readonly TimeSpan FormedWithin = TimeSpan.FromSeconds(90);

    [SkippableFact]
    [Trait("Shard", "native")]
    [Trait("Tier", "release")]
    public Task One_agent_answers_for_all_and_names_one_that_was_killed() => lab.TestAsync(async () =>
    {
        await NodeAdmin.WaitForMembersAsync(lab.Nodes);
        using var pod = await lab.Third.AddPodAsync();

        var there = (await FabricTool.RunAsync(lab.First, "ports", "-o", "json", "--node", lab.Third.Lab.Name)).MustEndWith(0).Json;
        Assert.Equal(lab.Third.Lab.Name, there["node"]!.GetValue<string>());
        Assert.Single(there["ports"]!.AsArray());
        var everywhere = (await FabricTool.RunAsync(lab.First, "ports", "--all-nodes")).MustEndWith(0).Stdout;
        Assert.All(lab.Nodes, node => Assert.Contains($"{node.Lab.Name}:\n", everywhere, StringComparison.Ordinal));
        var events = (await FabricTool.RunAsync(lab.First, "events", "--all-nodes", "default/none", "-o", "json")).MustEndWith(0).Stdout;
        Assert.Empty(events);

        using var other = await lab.First.AddPodAsync();
        // Neither pod is on the node that is asked: one journal alone knows only half of the way.
        var why = await FabricTool.RunAsync(lab.Second, "why", other.Address, pod.Address, "-o", "json");
        Assert.Matches("^(works|allowed)$", $"{why.MustEndWith(0).Json["diagnosis"]!["status"]}");
        Assert.Empty(why.Json["diagnosis"]!["missing"]!.AsArray());
        var lately = await FabricTool.RunAsync(lab.Second, "why", other.Address, pod.Address, "--since", "1s", "-o", "json");
        Assert.Matches("^(works|allowed)$", $"{lately.MustEndWith(0).Json["diagnosis"]!["status"]}");
        await AssertFindsAsync(pod, "explain", "port", pod.ContainerId);
        await AssertFindsAsync(pod, "explain", "ip", pod.Address);
        await AssertFindsAsync(pod, "ip", "history", pod.Address);
        await AssertFindsAsync(pod, "timeline", pod.ContainerId);
        await AssertFindsAsync(pod, "events", "--container", pod.ContainerId);
        var trace = (await FabricTool.RunAsync(lab.Second, "trace", other.Address, pod.Address)).MustEndWith(0).Stdout;
        Assert.All([lab.First, lab.Third], node => Assert.Contains(node.Lab.Name, trace, StringComparison.Ordinal));
        var verified = (await FabricTool.RunAsync(lab.Second, "verify", "--node", lab.Third.Lab.Name, "-o", "json")).MustEndWith(0).Json;
        Assert.Equal((1, 0), (verified["ports"]!.GetValue<int>(), verified["podsNotSeen"]!.GetValue<int>()));
        Assert.All(lab.Nodes, node => Assert.Empty(Directory.GetFiles(node.Options["state-dir"], "journal.db.sent*")));
        (await other.DelAsync()).MustSucceed();

        lab.Third.Agent!.Kill();
        await LabWait.UntilAsync(
            async () => (await NodeAdmin.MemberAsync(lab.First, lab.Third))?.Agent is null or { UnreachableFrom.IsEmpty: false },
            "the others see that an agent is gone");
        await LabWait.UntilAsync(
            async () => (await FabricTool.RunAsync(lab.First, "events", "--entity", "observed/agents/default")).Stdout
                .Contains($"the agent of {lab.Third.Lab.Name} ", StringComparison.Ordinal), "the journal says so");
        var rest = await FabricTool.RunAsync(lab.First, "ports", "--all-nodes");
        Assert.Contains($"{lab.Second.Lab.Name}:\n", rest.Stdout, StringComparison.Ordinal);
        Assert.Contains($"node {lab.Third.Lab.Name} did not answer", rest.Stderr, StringComparison.Ordinal);
        rest.MustEndWith(3);

        await lab.Third.StartAsync();
        await NodeAdmin.WaitForMembersAsync(lab.Nodes);
        (await pod.DelAsync()).MustSucceed();
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task An_agent_that_stops_hands_the_singletons_over_and_is_not_taken_for_dead() => lab.TestAsync(async () =>
    {
        await NodeAdmin.WaitForMembersAsync(lab.Nodes);
        var first = await NodeAdmin.WaitForSingletonsAsync(lab.Nodes);

        Assert.Equal(0, first.Agent!.Terminate());
        var next = await NodeAdmin.WaitForSingletonsAsync(lab.Nodes.Except([first]));
        await LabWait.UntilAsync(
            async () => (await FabricTool.RunAsync(next, "events", "--entity", "observed/agents/default")).Stdout
                .Contains($"the agent of {first.Lab.Name} has left the others", StringComparison.Ordinal), "the others have seen it leave", FormedWithin);

        await first.StartAsync();
        await NodeAdmin.WaitForMembersAsync(lab.Nodes);
        Assert.Equal(next, await NodeAdmin.WaitForSingletonsAsync(lab.Nodes));
    });

    /// <summary>Whoever asks need not know on which node the pod is, or was.</summary>
    private async Task AssertFindsAsync(Pod pod, params string[] question)
    {
        var answer = (await FabricTool.RunAsync(lab.Second, question)).MustEndWith(0);
        Assert.Contains(pod.ContainerId[..8], answer.Stdout, StringComparison.Ordinal);
        Assert.Contains($"was found on node {lab.Third.Lab.Name}", answer.Stderr, StringComparison.Ordinal);
    }
}
