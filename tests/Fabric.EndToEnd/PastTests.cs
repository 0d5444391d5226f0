using System.Text.Json;
using Fabric.History;
using Fabric.Messages;
using Xunit.Abstractions;

namespace Fabric.EndToEnd;

/// <summary>The first node repairs what somebody does by hand, and its disk can be filled; the second only reports it.</summary>
public sealed class PastLab() : EndToEndLab(2, ("audit-interval", "1s"))
{
    public SmallDisk? Disk { get; private set; }

    /// <summary>From now on the first node's journal can't be written.</summary>
    /// <remarks>
    /// A write-ahead log that has started over takes thousands of events on a full disk. The agent's stop deletes the log, and the next
    /// one has no room but what it has used.
    /// </remarks>
    public async Task FillDiskAsync()
    {
        Assert.Equal(0, First.Agent!.Terminate());
        Assert.False(File.Exists(First.JournalPath + "-wal"));
        await First.StartAsync();
        Disk!.Fill();
    }

    protected override void Prepare(EndToEndNode node)
    {
        if (Nodes.Count == 0)
            Disk = SmallDisk.Mount(node, megabytes: 64);
        else
            node.Options["drift"] = "report";
    }

    protected override void Unprepare()
    {
        if (Nodes.Count > 0)
            First.Agent?.Kill();
        Disk?.Dispose();
    }
}

/// <summary>Whatever happens to a node, its journal tells afterwards what was on the bridge, or that it does not know.</summary>
[Trait("Tier", "all")]
public sealed class PastTests(PastLab lab, ITestOutputHelper output) : IClassFixture<PastLab>
{
    private const int Seed = 20;

    private static readonly CancellationToken s_none = CancellationToken.None;

    [SkippableFact]
    public Task At_every_recorded_moment_the_journal_tells_the_ports_and_flows_that_open_vswitch_had() => lab.TestAsync(async () =>
    {
        await NodeAdmin.WaitForTunnelsAsync(lab.First, lab.Second, TimeSpan.FromSeconds(60));
        using var turmoil = new Turmoil(lab.Nodes, new Random(Seed));
        var recorders = lab.Nodes.ToDictionary(n => n, BridgeRecorder.Start);
        (DateTimeOffset From, DateTimeOffset Until) unwritable;
        try
        {
            foreach (var step in turmoil.Steps(attach: 12, detach: 8, tamper: 6, rejoin: 2, restart: 2, crash: 4))
            {
                await step();
                await Task.WhenAll(recorders.Values.Select(r => r.LookAsync(5)));
            }
            unwritable = await LoseHistoryAsync(turmoil, recorders[lab.First]);
        }
        finally
        {
            foreach (var recorder in recorders.Values)
                await recorder.DisposeAsync();
        }

        var checks = new List<PastCheck>();
        foreach (var node in lab.Nodes)
            checks.Add(await PastCheck.OfAsync(node, turmoil.TamperedOn(node), recorders[node].Looks));
        var told = string.Join('\n', [.. checks, .. turmoil.Story]);
        output.WriteLine(told);
        Assert.True(checks.TrueForAll(c => c.Lies.Count == 0), told);
        Assert.True(checks.TrueForAll(c => c.Exact >= 200), told);
        // The agent may repair a single flow between two looks, so one of the nodes may show none.
        Assert.True(checks.Exists(c => c.Tampered > 0), told);
        await CommandsMustAgreeAsync(recorders[lab.First].Looks, unwritable);
    });

    [SkippableFact]
    public Task What_an_agent_did_that_was_killed_before_it_could_tell_is_not_known() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        using var pod = await node.AddPodAsync();
        await lab.FillDiskAsync();
        (await pod.DelAsync()).MustSucceed();
        var detached = DateTimeOffset.UtcNow;
        node.Agent!.Kill();
        var killed = DateTimeOffset.UtcNow;
        lab.Disk!.Free();
        await node.StartAsync();

        await node.WaitForEventAsync<NodeEvent.HistoryMissing>(gap => gap.To >= killed, "the new agent says what nobody knows");
        await using var history = await NodeHistory.OpenAsync(node.JournalPath, s_none);
        Assert.NotNull((await history.FindMomentAsync(new EventBound(null, detached), s_none)).Gap);
        Assert.NotNull((await history.FindMomentAsync(new EventBound(null, killed), s_none)).Gap);
        Assert.Null((await history.FindMomentAsync(null, s_none)).Gap);

        var gaps = (await history.ListGapsAsync(s_none)).Length;
        await node.CrashAndRestartAsync();
        await using var later = await NodeHistory.OpenAsync(node.JournalPath, s_none);
        Assert.Equal(gaps, (await later.ListGapsAsync(s_none)).Length);
    });

    /// <summary>A pod is detached while nothing can be written.</summary>
    private async Task<(DateTimeOffset From, DateTimeOffset Until)> LoseHistoryAsync(Turmoil turmoil, BridgeRecorder recorder)
    {
        var node = lab.First;
        using var pod = await node.AddPodAsync();
        await lab.FillDiskAsync();
        (await pod.DelAsync()).MustSucceed();
        var from = DateTimeOffset.UtcNow;
        await recorder.LookAsync(5);
        var until = DateTimeOffset.UtcNow;
        lab.Disk!.Free();
        await node.WaitForEventAsync<FlowEvent.HistoryGap>(gap => gap.To >= until, "the gap is recorded", TimeSpan.FromSeconds(60));
        await turmoil.AttachAsync(node);
        await recorder.LookAsync(5);
        return (from, until);
    }

    /// <summary>The same answers by the command, for some of the moments.</summary>
    private async Task CommandsMustAgreeAsync(IReadOnlyCollection<BridgeLook> looks, (DateTimeOffset From, DateTimeOffset Until) unwritable)
    {
        await using var history = await NodeHistory.OpenAsync(lab.First.JournalPath, s_none);
        foreach (var look in looks.Chunk(looks.Count / 8).Select(c => c[0]).Append(looks.First(l => l.FlowsFrom >= unwritable.From)))
        {
            var text = (await FabricTool.RunAsync(lab.First, "flows", "--at", $"{look.FlowsFrom:O}", "-o", "json")).MustEndWith(0).Stdout;
            var answer = JsonSerializer.Deserialize(text, AdminJson.Default.FlowsResult)!;
            var past = await HistoricalResults.CreateAsync(history, new EventBound(null, look.FlowsFrom), s_none);
            var expected = await past.GetFlowsAsync(s_none);
            Assert.Equal(PastCheck.LinesOf(expected), PastCheck.LinesOf(answer));
            Assert.Equal(expected.AsOf!.Gap is null, answer.AsOf!.Gap is null);
            // The gap itself begins earlier and ends later, when the agent notices.
            if (look.FlowsFrom >= unwritable.From && look.FlowsFrom < unwritable.Until)
                Assert.NotNull(answer.AsOf.Gap);
        }
    }
}
