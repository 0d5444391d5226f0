using System.Text;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests;

namespace Fabric.History.Tests;

public sealed class JournalCheckTests
{
    private static readonly CancellationToken s_none = CancellationToken.None;

    [Fact]
    public async Task An_intact_journal_has_no_findings_also_while_it_is_written()
    {
        await using var sample = await SampleJournal.MakeAsync();

        var (events, findings) = JournalCheck.Run(sample.Path, s_none);

        Assert.Equal(sample.Node.State.Ordering, events);
        Assert.Empty(findings);
    }

    [Fact]
    public async Task A_corrupted_record_is_reported_with_its_position_and_the_last_intact_state()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using (var history = await NodeHistory.OpenAsync(sample.Path, s_none))
        {
            foreach (var at in (long[])[3, 8])
                await sample.Journal.SaveSnapshotAsync(
                    NodeStateSnapshot.Of((await history.StateAtAsync(new EventBound(at, null), s_none)).State), s_none);
        }
        await sample.CloseAsync();
        var bytes = File.ReadAllBytes(sample.Path);
        // The request of the pod without a name; both snapshots were made before it.
        var place = bytes.AsSpan().IndexOf("\"attachment\":\"c0ffee/eth0\",\"network\":\"pods\""u8);
        bytes[place + 16] ^= 0x01;
        File.WriteAllBytes(sample.Path, bytes);

        var finding = Assert.Single(JournalCheck.Run(sample.Path, s_none).Findings);

        Assert.Equal(("event", Port.Id(SampleNode.Nameless), 1L), (finding.Table, finding.Stream, finding.SequenceNr));
        Assert.Equal((11L, 11L, 8L), (finding.Row, finding.Ordering, finding.StateBefore));
        Assert.Contains("attachment-requested/1", finding.Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_flipped_byte_anywhere_is_found_or_changes_nothing_that_is_read()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await sample.Journal.SaveSnapshotAsync(NodeStateSnapshot.Of(sample.Node.State), s_none);
        await sample.CloseAsync();
        var intact = File.ReadAllBytes(sample.Path);
        var contents = await DumpAsync(sample.Path);
        var found = 0;
        for (var at = 101; at < intact.Length; at += 499)
        {
            var bytes = (byte[])intact.Clone();
            bytes[at] ^= 0x10;
            File.WriteAllBytes(sample.Path, bytes);
            if (IsFound(sample.Path))
                found++;
            else
                Assert.True(contents == await DumpAsync(sample.Path), $"the byte at {at} changes what is read, and is not found");
        }
        Assert.True(found > 0);
    }

    [Fact]
    public async Task The_check_continues_after_an_unreadable_page()
    {
        await using var sample = await SampleJournal.MakeAsync();
        for (var i = 0; i < 500; i++)
            await sample.Node.HappenAsync(AgentLifecycle.Id(new NodeName("node-a")), "-", 70_000 + i, new NodeEvent.AgentStopped($"reason {i}"));
        await sample.CloseAsync();
        var bytes = File.ReadAllBytes(sample.Path);
        var page = bytes.AsSpan().IndexOf("reason 100\""u8) / 4096 * 4096;
        bytes.AsSpan(page, 8).Fill(0xFF);
        bytes[bytes.AsSpan().IndexOf("reason 400\""u8)] ^= 0x01;
        File.WriteAllBytes(sample.Path, bytes);

        var findings = JournalCheck.Run(sample.Path, s_none).Findings;

        Assert.Contains(findings, f => f.Table == "event" && f.Row is null && f.Description.Contains("unreadable", StringComparison.Ordinal));
        Assert.Contains(findings, f => f.Ordering > 400 && f.Description.Contains("does not match its checksum", StringComparison.Ordinal));
    }

    private static bool IsFound(string path)
    {
        try
        {
            return !JournalCheck.Run(path, s_none).Findings.IsEmpty;
        }
        catch (JournalException e) when (!e.IsTransient)
        {
            return true;
        }
    }

    private static async Task<string> DumpAsync(string path)
    {
        var contents = new StringBuilder();
        await using var history = await NodeHistory.OpenAsync(path, s_none);
        await foreach (var e in history.ReadEventsAsync(1, long.MaxValue, s_none))
            contents.Append($"{e.Ordering} {e.Envelope.Stream}#{e.Envelope.SequenceNr} {e.Envelope.Hlc} {e.Event.Describe()}\n");
        var state = (await history.StateAtAsync((EventBound?)null, s_none)).State;
        return contents.Append(Encoding.UTF8.GetString(NodeStateSnapshot.Of(state).Payload.Span)).ToString();
    }
}
