using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>A node whose state directory is a small file system of its own.</summary>
public sealed class JournalFaultLab() : EndToEndLab(1, ("metrics-address", "127.0.0.1:9441"))
{
    public SmallDisk? Disk { get; private set; }

    protected override void Prepare(EndToEndNode node) => Disk = SmallDisk.Mount(node, megabytes: 8);

    protected override void Unprepare()
    {
        if (Nodes.Count > 0)
            First.Agent?.Kill();
        Disk?.Dispose();
    }
}

/// <summary>A journal that can't be written, while pods are attached.</summary>
[Trait("Tier", "all")]
public sealed class JournalFaultTests(JournalFaultLab lab) : IClassFixture<JournalFaultLab>
{
    private static readonly TimeSpan s_soon = TimeSpan.FromSeconds(60);

    [SkippableFact]
    public Task A_full_disk_stops_new_pods_only_and_leaves_a_gap_with_a_name() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        using var here = await node.AddPodAsync();
        using var neighbour = await node.AddPodAsync();
        using var going = await node.AddPodAsync();
        using var ping = RunningPing.Start(here, neighbour.Address);
        lab.Disk!.Fill();

        await UntilStatusIsAsync(50, "the journal can't be written");
        using var late = node.NewPod();
        var refused = (await late.Call("ADD").RunAsync()).MustFail(11);
        Assert.Contains("full", $"{refused.Message} {refused.Details}", StringComparison.Ordinal);
        Assert.Contains("fabric_journal_writable 0", node.Namespace.Run("curl", "-s", "http://127.0.0.1:9441/metrics"), StringComparison.Ordinal);
        Assert.Contains("disk is full", node.Log, StringComparison.Ordinal);
        (await going.DelAsync()).MustSucceed();
        here.MustPing(neighbour.Address);

        lab.Disk.Free();
        await UntilStatusIsAsync(0, "");
        await node.WaitForEventAsync<NodeEvent.HistoryMissing>(
            e => e.To > e.From && e.Reason.Contains("full", StringComparison.Ordinal), "the gap is named", s_soon);
        Assert.Contains("full", (await FabricTool.RunAsync(node, "journal", "info")).MustEndWith(0).Stdout, StringComparison.Ordinal);
        using var later = await node.AddPodAsync();
        later.MustPing(here.Address);
        await ping.MustHaveLostNothingAsync();
        Assert.Contains("fabric_journal_writable 1", node.Namespace.Run("curl", "-s", "http://127.0.0.1:9441/metrics"), StringComparison.Ordinal);
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task An_agent_that_starts_on_a_full_or_read_only_disk_deletes_pods_and_goes_on_once_it_can_write(bool isReadOnly) => lab.TestAsync(async () =>
    {
        var node = lab.First;
        using var here = await node.AddPodAsync();
        using var neighbour = await node.AddPodAsync();
        using var going = await node.AddPodAsync();
        using var ping = RunningPing.Start(here, neighbour.Address);
        Assert.Equal(0, node.Agent!.Terminate());
        if (isReadOnly)
            lab.Disk!.Remount("ro");
        else
            lab.Disk!.Fill();
        try
        {
            node.Launch();
            await LabWait.UntilAsync(async () => (await going.DelAsync()).Succeeded, "the pod can be deleted", s_soon);
            Assert.DoesNotContain(going.HostInterface, node.BridgePorts());
            await UntilStatusIsAsync(50, "the journal can't be written");
        }
        finally
        {
            lab.Disk.Remount("rw");
            lab.Disk.Free();
        }
        await node.WaitUntilReadyAsync();
        await LabWait.UntilAsync(async () => !(await FabricTool.RunAsync(node, "ports")).MustEndWith(0).Stdout.Contains(going.ContainerId, StringComparison.Ordinal),
            "the journal has the detachment", s_soon);
        using var later = await node.AddPodAsync();
        later.MustPing(here.Address);
        await ping.MustHaveLostNothingAsync();
    });

    [SkippableFact]
    public Task A_journal_that_is_overwritten_under_the_agent_is_replaced_and_pods_keep_their_connections() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        using var here = await node.AddPodAsync();
        using var neighbour = await node.AddPodAsync();
        using var ping = RunningPing.Start(here, neighbour.Address);
        foreach (var file in (string[])[node.JournalPath, node.JournalPath + "-wal"])
            Overwrite(file);

        await LabWait.UntilAsync(async () =>
        {
            // Something to write, so that the damage is met.
            using var pod = node.NewPod();
            await pod.Call("ADD").RunAsync();
            await pod.DelAsync();
            return Directory.GetFiles(node.Options["state-dir"], "journal.db.damaged-*").Length > 0;
        }, "the damaged journal is kept beside", s_soon);
        await node.WaitUntilReadyAsync();

        await node.WaitForEventAsync<NodeEvent.JournalReplaced>(_ => true, "the new journal says what it replaces", s_soon);
        (await FabricTool.RunAsync(node, "journal", "check")).MustEndWith(0);
        here.MustPing(neighbour.Address);
        await ping.MustHaveLostNothingAsync();
        (await here.CheckAsync()).MustSucceed();
    });

    private Task UntilStatusIsAsync(int code, string reason) => LabWait.UntilAsync(async () =>
    {
        // Only who writes finds out that it can't be done.
        using var pod = lab.First.NewPod();
        if (code != 0 && (await pod.Call("ADD").RunAsync()).Succeeded)
            (await pod.DelAsync()).MustSucceed();
        var status = await lab.First.Call("STATUS").RunAsync();
        return status.Code == code && status.ToString().Contains(reason, StringComparison.Ordinal);
    }, $"STATUS is {code}: {reason}", s_soon);

    private static void Overwrite(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        var noise = new byte[file.Length];
        Array.Fill(noise, (byte)0xA5);
        file.Write(noise);
    }
}
