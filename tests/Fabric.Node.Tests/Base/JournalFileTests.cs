using System.Buffers.Binary;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests;

/// <summary>What the agent does with a journal that it can't read: wherever the file lies, and whatever its path says.</summary>
public sealed class JournalFileTests : IDisposable
{
    /// <summary>Where a file's header has user_version (sqlite.org/fileformat.html, 1.3).</summary>
    private const int UserVersion = 60;

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("fab-t-version-");
    private readonly ILogger _log = NullLogger.Instance;
    private readonly string _path;

    public JournalFileTests() => _path = Path.Combine(_root.CreateSubdirectory("conversion").FullName, "journal.db");

    public void Dispose() => _root.Delete(recursive: true);

    [Fact]
    public async Task A_damaged_journal_is_replaced_even_if_its_path_mentions_a_version()
    {
        await File.WriteAllTextAsync(_path, new string('x', 5000));
        var (journal, replaced) = JournalFile.Open(_path, 1, TimeProvider.System, _log);
        await using var _ = journal;
        Assert.Equal(0, journal.LastOrdering);
        Assert.Equal(new string('x', 5000), await File.ReadAllTextAsync(replaced!.BackupPath));
    }

    [Fact]
    public async Task A_missing_journal_is_replaced_and_no_backup_file_is_reported()
    {
        var (journal, replaced) = JournalFile.Open(_path, 2, TimeProvider.System, _log);
        await using var _ = journal;
        Assert.Equal("journal replaced: the file was gone", replaced!.Describe());
    }

    [Fact]
    public async Task A_newer_versions_journal_stops_the_agent_and_stays_as_it_is()
    {
        await SqliteNodeJournal.Open(_path).DisposeAsync();
        var bytes = await File.ReadAllBytesAsync(_path);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(UserVersion), 1_000);
        await File.WriteAllBytesAsync(_path, bytes);
        var failure = Assert.Throws<AgentException>(() => JournalFile.Open(_path, 1, TimeProvider.System, _log));
        Assert.Contains("journal format 1000", failure.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(Path.GetDirectoryName(_path)!, "*.damaged-*"));
        Assert.Equal(1_000, BinaryPrimitives.ReadInt32BigEndian((await File.ReadAllBytesAsync(_path)).AsSpan(UserVersion)));
    }

    [Fact]
    public async Task A_corruption_error_names_the_file()
    {
        await File.WriteAllTextAsync(_path, "no database at all");
        var failure = Assert.Throws<JournalException>(() => SqliteNodeJournal.Open(_path));
        Assert.Equal((true, false, _path), (failure.IsDamage, failure.IsNewerFormat, failure.File));
    }
}
