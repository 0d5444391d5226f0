namespace Fabric.Actors;

public sealed partial class JournalCheck
{
    private readonly Dictionary<long, StreamProgress> _streams = [];
    private long _events;
    private bool _hasGaps;

    private void CheckEvents(CancellationToken cancellationToken)
    {
        var droppedThrough = _reader.DroppedThrough;
        for (var next = 1L; ;)
        {
            try
            {
                _reader.ByOrdering.Bind(1, next);
                while (_reader.ByOrdering.Step())
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    var ordering = _reader.ByOrdering.Int64(0);
                    if (ordering > Math.Max(droppedThrough + 1, next))
                        ReportMissing(Math.Max(droppedThrough + 1, next), ordering - 1, "missing");
                    CheckEvent(ordering);
                    next = ordering + 1;
                }
                break;
            }
            catch (JournalException e) when (!e.IsTransient)
            {
                var nextReadable = FindNextReadable(next);
                ReportMissing(next, nextReadable - 1 ?? LastOrderingOrZero(), $"unreadable: {e.Reason}");
                if (nextReadable is null)
                    break;
                next = nextReadable.Value;
            }
        }
        if (!_hasGaps)
            CheckStreamEnds();
    }

    private void ReportMissing(long first, long last, string problem)
    {
        _hasGaps = true;
        var isSingleEvent = first >= last;
        Report("event", isSingleEvent ? first : null, isSingleEvent ? $"the event is {problem}" : $"events up to #{last} are {problem}", ordering: first);
    }

    private void CheckEvent(long ordering)
    {
        var row = _reader.ByOrdering;
        var (pid, number) = (row.Int64(1), row.Int64(2));
        if (!_streams.TryGetValue(pid, out var stream))
            _streams[pid] = stream = new StreamProgress(null, 0, 0);
        try
        {
            if (!(stream.NameChecksum is { } sum && _reader.Rows.IsIntact(row, sum)) && _reader.Rows.ReadUnverifiedEvent(row) is { IsIntact: false } e)
                Report("event", ordering, $"the event ({e.Manifest}) does not match its checksum", e.Stream, number, ordering);
        }
        catch (JournalException e) when (!e.IsTransient)
        {
            Report("event", ordering, e.Reason, _reader.Rows.StreamOf(pid), number, ordering);
        }
        // Retention drops only the beginning of a stream, which its snapshot covers.
        var expected = stream.Last is { } last ? last + 1 : Math.Min(number, stream.SnapshotNr + 1);
        if (number != expected && !_hasGaps)
            Report("event", ordering, $"events {expected} to {number - 1} of the stream are missing before it",
                _reader.Rows.StreamOf(pid), number, ordering);
        stream.Last = number;
        _events++;
    }

    private void CheckStreamEnds()
    {
        foreach (var (pid, stream) in _streams)
        {
            var last = Math.Max(stream.Last ?? 0, stream.SnapshotNr);
            if (stream.HeadNr > last)
                Report("head", pid, $"events {last + 1} to {stream.HeadNr} of the stream are missing",
                    _reader.Rows.StreamOf(pid), stream.HeadNr);
        }
    }

    /// <summary>A stream's head (the row with its last sequence numbers), and how far its events have been checked.</summary>
    /// <param name="NameChecksum">The partial checksum of the stream's name, which seeds those of its events; null if the head is damaged or missing.</param>
    /// <param name="HeadNr">The last event's number, as the head has it.</param>
    private sealed record StreamProgress(uint? NameChecksum, long HeadNr, long SnapshotNr)
    {
        /// <summary>The number of the event that was read last.</summary>
        public long? Last { get; set; }
    }

    /// <summary>The first readable position after a damaged one; null if the damage extends to the end of the table.</summary>
    private long? FindNextReadable(long damaged)
    {
        var (bad, step) = (damaged, 1L);
        while (!CanRead(bad + step))
        {
            bad += step;
            step *= 2;
            if (step > 1L << 40)
                return null;
        }
        for (var good = bad + step; ;)
        {
            if (good - bad <= 1)
                return good;
            var middle = bad + (good - bad) / 2;
            if (CanRead(middle))
                good = middle;
            else
                bad = middle;
        }
    }

    private long LastOrderingOrZero()
    {
        try
        {
            return _reader.LastOrdering;
        }
        catch (JournalException e) when (!e.IsTransient)
        {
            return 0;
        }
    }

    private bool CanRead(long from)
    {
        try
        {
            return _reader.ByOrdering.Bind(1, from).Step();
        }
        catch (JournalException e) when (!e.IsTransient)
        {
            return false;
        }
        finally
        {
            _reader.ByOrdering.Reset();
        }
    }
}
