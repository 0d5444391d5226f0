using System.Globalization;
using Fabric.Actors;

namespace Fabric.Archive;

/// <summary>Rebuilds a journal file from the records of consecutive segments (archived time slices of a node's history).</summary>
internal sealed class JournalRestore(string path) : IDisposable
{
    private readonly JournalBuilder _builder = new(path);
    private JournalPosition? _end;

    /// <summary>The journal position up to which the restored file has no events.</summary>
    private long _droppedThrough = long.MaxValue;

    /// <param name="key">The record's key without the file name prefix. Record kinds from later versions are ignored.</param>
    public void Add(string key, BinaryReader value)
    {
        if (key.Split('/') is not [var kind, var text] || !long.TryParse(text, CultureInfo.InvariantCulture, out var number))
            return;
        switch (kind)
        {
            // Skip duplicates: each hour's segments start by repeating the previous hour's last event.
            case JournalRecords.Event when !(number <= _end?.Ordering):
                _builder.AddEvent(JournalRecords.ReadEvent(number, value));
                _droppedThrough = Math.Min(_droppedThrough, number - 1);
                break;
            case JournalRecords.State:
                _builder.AddState(JournalRecords.ReadState(number, value));
                _droppedThrough = Math.Min(_droppedThrough, number);
                break;
            case JournalRecords.Text:
                var stored = JournalRecords.ReadText(number, value);
                _builder.AddText(stored.Text, stored.LastOrdering, stored.IsIntact);
                break;
        }
    }

    /// <summary>Records the position at which a segment ends. Call it after adding each segment's records.</summary>
    public void SetEndPosition(JournalPosition position) => _end = position;

    public void Finish() => _builder.Finish(_end!.Level, Math.Min(_droppedThrough, _end.Ordering), _end.Ordering);

    public void Dispose() => _builder.Dispose();
}
