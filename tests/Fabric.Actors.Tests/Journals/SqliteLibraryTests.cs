using System.Globalization;

namespace Fabric.Actors.Tests;

public sealed class SqliteLibraryTests
{
    private const int Rows = 400;

    [Fact]
    public void The_loaded_library_has_the_WAL_reset_fix() => Assert.Null(SqliteLibrary.Current.Warning);

    [Theory]
    [InlineData(3_040_001, false)]
    [InlineData(3_044_005, false)]
    [InlineData(3_044_006, true)]
    [InlineData(3_045_000, false)]
    [InlineData(3_050_006, false)]
    [InlineData(3_050_007, true)]
    [InlineData(3_051_002, false)]
    [InlineData(3_051_003, true)]
    [InlineData(3_053_003, true)]
    public void Versions_with_the_WAL_reset_fix_are_recognized(int version, bool isCorrected) =>
        Assert.Equal(isCorrected, SqliteLibrary.HasWalResetFix(version));

    [Fact]
    public void The_system_library_is_the_fallback_with_a_warning_if_it_lacks_the_fix()
    {
        var library = SqliteLibrary.Load(new MemoryStream("no library"u8.ToArray()));
        Assert.NotEqual(SqliteLibrary.Current.Handle, library.Handle);
        var parts = library.Version.Split('.').Select(p => int.Parse(p, CultureInfo.InvariantCulture)).ToArray();
        if (SqliteLibrary.HasWalResetFix(parts[0] * 1_000_000 + parts[1] * 1000 + parts[2]))
            Assert.Null(library.Warning);
        else
            Assert.Contains("committed events may be lost", library.Warning, StringComparison.Ordinal);
    }

    [Fact]
    public void A_commit_that_races_with_the_start_of_a_checkpoint_is_kept()
    {
        using var directory = new JournalDirectory();
        using var pause = new CheckpointPause();
        using (var writer = JournalFile.OpenWriter(directory.File))
        {
            writer.Execute("CREATE TABLE note(id INTEGER PRIMARY KEY, text TEXT NOT NULL)");
            var mover = SqliteConnection.Open(directory.File, $"file:{directory.File}?vfs={pause.Name}",
                SqliteNative.OpenReadWrite | SqliteNative.OpenUri, TimeSpan.Zero);
            mover.Execute("PRAGMA synchronous = NORMAL");
            var written = 0;
            while (written < Rows / 2)
                Write();
            // Everything is moved, so the next commit begins the log anew.
            var (inLog, moved) = writer.Checkpoint(SqliteNative.CheckpointPassive);
            Assert.Equal(inLog, moved);

            using var committed = new ManualResetEventSlim();
            pause.Next(() =>
            {
                Write();
                committed.Set();
            });
            using (var checkpointer = new LogCheckpointer(mover, new Lock()))
            {
                checkpointer.OnCommitted(int.MaxValue);
                Assert.True(committed.Wait(TimeSpan.FromMinutes(1)), "the checkpoint never came to where it is held");
            }
            while (written < Rows)
                Write();

            void Write() => writer.Execute(string.Create(
                CultureInfo.InvariantCulture, $"INSERT INTO note VALUES({++written}, printf('%d %.*c', {written}, 2000, 'x'))"));
        }
        using var reader = JournalFile.OpenReader(directory.File);
        Assert.Equal("ok", reader.QueryText("PRAGMA integrity_check"));
        Assert.Equal(Rows, reader.Query("SELECT count(*) FROM note WHERE text LIKE id || ' x%'"));
    }
}
