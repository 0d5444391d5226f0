using System.Diagnostics;
using Fabric.Contracts;
using Fabric.Messages;

namespace Fabric.Actors.Tests;

/// <summary>A disk that is really full: a small file system in memory, made for the test.</summary>
public sealed class SqliteNodeJournalDiskTests : IDisposable
{
    private static readonly PersistenceId Stream = new("port", "a");

    private readonly JournalDirectory _directory = new();
    private bool _mounted;

    private string Disk => Path.Combine(_directory.Path, "disk");

    public void Dispose()
    {
        if (_mounted)
            Run("umount", "-l", Disk);
        _directory.Dispose();
    }

    [SkippableFact]
    public async Task Appends_have_an_unknown_outcome_while_the_disk_is_full()
    {
        Mount();
        await using var journal = SqliteNodeJournal.Open(Path.Combine(Disk, "journal.db"));
        var follower = journal.Follow();
        var appends = new SampleAppends();
        var full = await FillUp(journal, appends);
        Assert.Contains("full", full.Reason, StringComparison.Ordinal);
        var head = await journal.ReadHeadAsync(Stream, default);
        await Assert.ThrowsAsync<JournalException>(async () => await journal.SaveSnapshotAsync(
            SampleAppends.Snapshot(Stream, 1, new string('x', 2_000_000)), default));

        Run("mount", "-o", "remount,size=8m", Disk);
        var appended = await journal.AppendAsync(appends.Next(Stream, head.LastSequenceNr), default);
        Assert.IsType<AppendOutcome.Appended>(appended);
        var number = 0L;
        await foreach (var e in journal.ReadAsync(Stream, 1, default))
            Assert.Equal(++number, e.SequenceNr);
        Assert.Equal(head.LastSequenceNr + 1, number);
        var followed = 0L;
        while (follower.TryRead(out var batch))
        {
            foreach (var e in batch)
                Assert.Equal(++followed, e.Ordering);
        }
        Assert.Equal(number, followed);
    }

    /// <param name="isReadOnly">Else the disk is full.</param>
    /// <param name="isWhole">Else the writer was killed: the newest events are in the log, whose index may be lost or cut short.</param>
    [SkippableTheory]
    [InlineData(false, true, null)]
    [InlineData(false, false, null)]
    [InlineData(false, false, 3)]
    [InlineData(false, false, 32768)]
    [InlineData(true, true, null)]
    [InlineData(true, false, 32768)]
    public async Task A_journal_on_an_unwritable_disk_serves_reads_and_resumes_writes_after_recovery(
        bool isReadOnly, bool isWhole, int? indexBytes)
    {
        Mount();
        var path = Path.Combine(Disk, "journal.db");
        var appends = new SampleAppends();
        await LeaveAsync(path, appends, isWhole, indexBytes);
        Fill();
        if (isReadOnly)
            Run("mount", "-o", "remount,ro", Disk);
        var prepared = 0;
        await using (var journal = SqliteNodeJournal.OpenOrDeferWrites(path, () => prepared++))
        {
            Assert.False(journal.IsReadOnly);
            var follower = journal.Follow();
            Assert.Equal(10, (await journal.ReadAllAsync(1, default).ToListAsync()).Count);
            // What fits into the last page may be appended yet.
            var refused = await FillUp(journal, appends, 10);
            var last = journal.LastOrdering;
            Assert.Equal(last, (await journal.ReadHeadAsync(Stream, default)).LastSequenceNr);
            var failure = await Assert.ThrowsAsync<JournalException>(async () => await journal.SaveSnapshotAsync(
                SampleAppends.Snapshot(Stream, 1, new string('x', 2_000_000)), default));
            Assert.False(failure.IsDamage, refused.Reason);
            await using (var history = SqliteNodeJournal.OpenReadOnly(path))
                Assert.Equal(last, history.LastOrdering);

            Run("mount", "-o", "remount,rw,size=8m", Disk);
            // Who reads what was there sees it to its end, and the writer waits for that.
            await using (var reading = journal.ReadAllAsync(1, default).GetAsyncEnumerator())
            {
                Assert.True(await reading.MoveNextAsync());
                await journal.AppendAsync(appends.Next(Stream, last), default);
                Assert.True(await reading.MoveNextAsync());
            }
            last = (await journal.ReadHeadAsync(Stream, default)).LastSequenceNr;
            Assert.IsType<AppendOutcome.Appended>(await journal.AppendAsync(appends.Next(Stream, last, 1000), default));
            Assert.True(prepared > 0);
            Assert.Equal(last + 1000, (await journal.ReadAllAsync(1, default).ToListAsync()).Count);
            Assert.True(follower.TryRead(out _));
            await using var other = SqliteNodeJournal.OpenReadOnly(path);
            Assert.Equal(journal.LastOrdering, other.LastOrdering);
        }
        await using var again = SqliteNodeJournal.Open(path);
        SqliteFile.AssertIntact(path);
    }

    [SkippableFact]
    public async Task Nothing_is_written_until_the_before_writing_callback_succeeds()
    {
        Mount();
        var path = Path.Combine(Disk, "journal.db");
        var appends = new SampleAppends();
        await LeaveAsync(path, appends, isWhole: true, null);
        var fault = "not yet";
        await using var journal = SqliteNodeJournal.OpenOrDeferWrites(path, () =>
        {
            if (fault.Length > 0)
                throw new IOException(fault);
        });
        Assert.Equal("not yet", Assert.IsType<AppendOutcome.Unknown>(await journal.AppendAsync(appends.Next(Stream, 10), default)).Reason);
        fault = "";
        Assert.IsType<AppendOutcome.Appended>(await journal.AppendAsync(appends.Next(Stream, 10), default));
    }

    [SkippableFact]
    public void A_journal_that_cannot_be_created_reports_a_disk_fault()
    {
        Mount();
        Fill();
        var failure = Assert.Throws<JournalException>(() => SqliteNodeJournal.OpenOrDeferWrites(Path.Combine(Disk, "journal.db"), () => { }));
        Assert.Equal((true, false), (failure.IsDiskFault, failure.IsDamage));
    }

    /// <summary>What a writer of ten events has left.</summary>
    private async Task LeaveAsync(string path, SampleAppends appends, bool isWhole, int? indexBytes)
    {
        await using (var before = SqliteNodeJournal.Open(_directory.File))
        {
            Assert.IsType<AppendOutcome.Appended>(await before.AppendAsync(appends.Next(Stream, 0, 10), default));
            if (!isWhole)
            {
                File.Copy(_directory.File, path);
                File.Copy(_directory.File + "-wal", path + "-wal");
            }
        }
        if (isWhole)
            File.Copy(_directory.File, path);
        if (indexBytes is { } bytes)
            await File.WriteAllBytesAsync(path + "-shm", new byte[bytes]);
    }

    private void Mount()
    {
        Skip.If(Environment.UserName != "root", "mounting a file system needs root");
        Directory.CreateDirectory(Disk);
        Run("mount", "-t", "tmpfs", "-o", "size=1m", "fab-t-disk", Disk);
        _mounted = true;
    }

    /// <summary>Writes no more than the disk has, should it not be there.</summary>
    private void Fill()
    {
        using var filler = new FileStream(Path.Combine(Disk, "filler"), FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0);
        try
        {
            for (var pages = 0; pages < 256; pages++)
                filler.Write(new byte[4096]);
        }
        catch (IOException)
        {
            // Full.
        }
    }

    private static async Task<AppendOutcome.Unknown> FillUp(SqliteNodeJournal journal, SampleAppends appends, long number = 0)
    {
        while (number < 100_000)
        {
            switch (await journal.AppendAsync(appends.Next(Stream, number, 10), default))
            {
                case AppendOutcome.Appended:
                    number += 10;
                    break;
                case AppendOutcome.Unknown unknown:
                    return unknown;
            }
        }
        throw new InvalidOperationException("the disk did not fill up");
    }

    private static void Run(string command, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(command, arguments) { RedirectStandardError = true })!;
        var error = process.StandardError.ReadToEnd();
        Assert.True(process.WaitForExit(TimeSpan.FromSeconds(30)), command);
        Assert.True(process.ExitCode == 0, $"{command}: {error}");
    }
}
