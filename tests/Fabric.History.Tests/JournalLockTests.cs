using System.Diagnostics;
using Fabric.Actors;

namespace Fabric.History.Tests;

public sealed class JournalLockTests
{
    [Fact]
    public async Task Another_process_keeps_the_WAL_after_the_writer_has_read_its_own_journal()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var writer = SqliteNodeJournal.Open(sample.Path);
        await (await NodeHistory.OpenAsync(sample.Path, default)).DisposeAsync();

        // A connection deletes the write-ahead log when it closes, unless another process has a lock on the file.
        using var other = Process.Start("python3",
            ["-c", "import sqlite3, sys; c = sqlite3.connect(sys.argv[1]); c.execute('SELECT count(*) FROM event').fetchall(); c.close()", sample.Path]);
        await other.WaitForExitAsync();

        Assert.Equal((0, true), (other.ExitCode, File.Exists($"{sample.Path}-wal")));
    }
}
