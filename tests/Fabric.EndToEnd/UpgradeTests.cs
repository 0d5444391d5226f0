using System.Net;
using Fabric.Actors;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Three nodes that begin with an earlier agent.</summary>
public abstract class EarlierAgentLab(string? program) : EndToEndLab(3, ("remoting-address", ""))
{
    /// <summary>The test collection that runs these labs in turn: earlier agents are JIT-compiled, and need much more CPU time to start.</summary>
    public const string Collection = "earlier agents";

    protected override string? Missing => base.Missing ?? (program is null ? "no earlier agent is at hand (make test-all builds it)" : null);

    protected override void Prepare(EndToEndNode node) => node.Program = program;

    public async Task UpgradeRollBackAndUpgradeAsync()
    {
        foreach (var next in new[] { null, program, null })
        {
            await RollingRestart.MustLoseNothingAsync(this, node => node.Program = next);
            await NodeAdmin.WaitForSingletonsAsync(Nodes);
            using var pod = await First.AddPodAsync();
            (await pod.DelAsync()).MustSucceed();
        }
    }
}

public sealed class UpgradeLab() : EarlierAgentLab(Shipped.ReleasedAgent);

/// <summary>An upgrade from the last release loses no packet, and can be rolled back until it is final. After that the earlier agent is refused.</summary>
[Trait("Tier", "all")]
[Collection(EarlierAgentLab.Collection)]
public sealed class UpgradeTests(UpgradeLab lab) : IClassFixture<UpgradeLab>
{
    [SkippableFact]
    public Task The_earlier_agent_runs_until_the_upgrade_is_final() => lab.TestAsync(async () =>
    {
        // A cluster of the last release writes the first format for three days.
        Assert.Equal(FormatLevel.First, await LevelOfAsync(lab.First));
        await lab.UpgradeRollBackAndUpgradeAsync();
        Assert.Equal(FormatLevel.OldestWritten, (await NodeAdmin.StatusAsync(lab.First)).Upgrade!.Format);
        await MustBecomeFinalAsync();
        await MustRefuseAsync(lab.Nodes[^1]);
        await MustLeaveOutAsync();
    });

    private async Task MustBecomeFinalAsync()
    {
        var late = lab.Nodes[^1];
        Assert.Equal(0, late.Agent!.Terminate());
        await LabWait.UntilAsync(
            async () => (await NodeAdmin.MemberAsync(lab.First, late))?.State is "down" or "unreachable",
            $"{late.Lab.Name} is missed", TimeSpan.FromSeconds(60));
        var (status, text) = await NodeAdmin.OperateAsync(lab.First, AdminPaths.FinalizeUpgrade);
        Assert.Equal(HttpStatusCode.Conflict, status);
        Assert.Contains(late.Lab.Name, text, StringComparison.Ordinal);
        await late.StartAsync();
        await NodeAdmin.WaitForStateAsync(lab.First, late, "up");
        (status, text) = await NodeAdmin.OperateAsync(lab.First, AdminPaths.FinalizeUpgrade);
        Assert.True(status == HttpStatusCode.OK, text);
        foreach (var node in lab.Nodes)
        {
            await LabWait.UntilAsync(async () => (await NodeAdmin.StatusAsync(node)).Upgrade is { IsFinal: true }, $"{node.Lab.Name} knows that it is final");
            await LabWait.UntilAsync(async () => await LevelOfAsync(node) == FormatLevel.Newest, $"the journal of {node.Lab.Name} has the new format");
        }
    }

    private static async Task MustRefuseAsync(EndToEndNode node)
    {
        Assert.Equal(0, node.Agent!.Terminate());
        node.Program = Shipped.ReleasedAgent;
        node.Launch();
        await LabWait.UntilAsync(() => Task.FromResult(node.Agent.HasExited), "the earlier release gives up", TimeSpan.FromSeconds(60));
        Assert.Contains($"use a version that reads format {FormatLevel.Newest}", node.Log, StringComparison.Ordinal);
        node.Program = null;
        await node.StartAsync();
    }

    /// <summary>A new node with the earlier release gets nothing, and keeps nobody from anything, although it is the oldest agent at last.</summary>
    private async Task MustLeaveOutAsync()
    {
        using var earlier = lab.NewNode();
        earlier.Launch();
        await LabWait.UntilAsync(() => Task.FromResult(earlier.Log.Contains("which this version does not know", StringComparison.Ordinal)),
            "the earlier release says what it can't read", TimeSpan.FromSeconds(60));
        await LabWait.UntilAsync(() => HolderSaysAsync($"node {earlier.Lab.Name} is rejected"), "the others name it");

        await RollingRestart.MustLoseNothingAsync(lab);
        using var added = lab.NewNode();
        added.Program = null;
        await added.StartAsync();
        using var pod = await added.AddPodAsync();
        using var other = await lab.First.AddPodAsync();
        await LabWait.UntilAsync(() => Task.FromResult(pod.Pings(other.Address)), "a node that joins now is reached");
        Assert.Null(await NodeAdmin.MemberAsync(lab.First, earlier));
        Assert.False(earlier.Agent!.HasExited);
        await LabWait.UntilAsync(() => HolderSaysAsync($"node {earlier.Lab.Name} is rejected"), "the next holder of the singletons names it too");
    }

    private async Task<bool> HolderSaysAsync(string text)
    {
        foreach (var node in lab.Nodes)
        {
            if ((await NodeAdmin.StatusAsync(node)).Conditions.Any(c => c.Contains(text, StringComparison.Ordinal)))
                return true;
        }
        return false;
    }

    private static async Task<int> LevelOfAsync(EndToEndNode node)
    {
        await using var journal = SqliteNodeJournal.OpenReadOnly(node.JournalPath);
        return journal.Level;
    }
}
