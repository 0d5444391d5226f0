using Fabric.Actors;
using Fabric.Node.Tests;

namespace Fabric.History.Tests;

/// <summary>The sample node's journal, in a temporary folder that is deleted on disposal.</summary>
internal sealed class SampleJournal : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private readonly SqliteNodeJournal _journal;

    private SampleJournal()
    {
        Path = System.IO.Path.Combine(_folder.FullName, "journal.db");
        _journal = SqliteNodeJournal.Open(Path);
        Node = new SampleNode(_journal);
    }

    public string Path { get; }

    public SampleNode Node { get; }

    public INodeJournal Journal => _journal;

    public static async Task<SampleJournal> MakeAsync()
    {
        var sample = new SampleJournal();
        await sample.Node.LiveAsync();
        return sample;
    }

    /// <summary>Closes the journal, which checkpoints the WAL into the database file.</summary>
    public ValueTask CloseAsync() => _journal.DisposeAsync();

    public string FileBeside(string name) => System.IO.Path.Combine(_folder.FullName, name);

    public async ValueTask DisposeAsync()
    {
        await CloseAsync();
        _folder.Delete(recursive: true);
    }
}
