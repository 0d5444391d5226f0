using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>A simulated disk's journal as a file, for those who read files; gone with this.</summary>
internal sealed class JournalCopy : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    private JournalCopy() => Path = System.IO.Path.Combine(_folder.FullName, "journal.db");

    public string Path { get; }

    public static async Task<JournalCopy> MakeAsync(MemoryJournal disk)
    {
        var copy = new JournalCopy();
        await using var journal = SqliteNodeJournal.Open(copy.Path);
        foreach (var e in await ReadAsync(disk))
        {
            var texts = e.Event is IInterningEvent interning ? interning.Texts.Select(t => new InternedText(t.Id, t.Text)) : [];
            await journal.AppendAsync(new Append(e.Stream, e.SequenceNr - 1, [e], Durability.Process, [.. texts]), CancellationToken.None);
        }
        return copy;
    }

    public static async Task<List<EventEnvelope>> ReadAsync(MemoryJournal disk)
    {
        var events = new List<EventEnvelope>();
        await foreach (var e in disk.ReadAllAsync(1, CancellationToken.None))
            events.Add(e);
        return events;
    }

    public ValueTask DisposeAsync()
    {
        _folder.Delete(recursive: true);
        return ValueTask.CompletedTask;
    }
}
