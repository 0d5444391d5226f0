using System.Buffers.Binary;
using System.Collections.Immutable;
using System.IO.Compression;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Exports a journal or a range of it as one compressed file, for bug reports and for replay on another host.</summary>
/// <remarks>
/// The format is a gzip stream of concatenated SQLite files (docs/journal-format.md): the node journal, then each <see cref="FeatureJournal"/> that has events.
/// SQLite ignores data beyond the size in a file's header, so a version without feature journals can still read the node journal.
/// </remarks>
public static class JournalBundle
{
    /// <summary>The extension of a bundle's default name.</summary>
    public const string Extension = ".fabric-journal.gz";

    /// <summary>Writes a range of a journal and the state at its beginning, also while an agent uses the journal.</summary>
    /// <param name="since">If null or before the journal's first event, the export starts at that event.</param>
    /// <param name="until">Null: up to now.</param>
    /// <param name="redaction">Gives names and addresses pseudonyms; null keeps them.</param>
    /// <returns>The range's first and last journal position, and a warning for each feature journal that could not be included.</returns>
    /// <exception cref="HistoryException">The range has no event, or the file exists.</exception>
    /// <exception cref="JournalException">The journal can't be read.</exception>
    public static async Task<(long First, long Last, ImmutableArray<string> Missing)> ExportAsync(
        NodeHistory history, string bundle, EventBound? since, EventBound? until, Redaction? redaction, CancellationToken cancellationToken)
    {
        if (File.Exists(bundle))
            throw new HistoryException($"{bundle} already exists");
        var range = await RangeAsync(history, since, until, cancellationToken);
        if (redaction is not null && await TryStateAsync(history, range.Through, cancellationToken) is { } state)
        {
            foreach (var block in state.PodCidrs)
                redaction.LearnPodCidr(block);
        }
        string[] copies = [.. FeatureJournal.All.Select(journal => journal.FileName).Prepend("db").Select(name => $"{bundle}.{Environment.ProcessId}.{name}")];
        var missing = ImmutableArray.CreateBuilder<string>();
        try
        {
            await history.CopyAsync(copies[0], range, redaction, cancellationToken);
            foreach (var (journal, copy) in FeatureJournal.All.Zip(copies.Skip(1)))
            {
                if (await CopyAsync(journal, history, range, until?.Time, copy, redaction, cancellationToken) is { } error)
                    missing.Add($"the journal of {journal.Title} is not in the bundle: {error}");
            }
            await using var to = new GZipStream(new FileStream(bundle, FileMode.CreateNew), CompressionLevel.Fastest);
            foreach (var file in copies.Where(File.Exists))
            {
                await using var from = File.OpenRead(file);
                await from.CopyToAsync(to, cancellationToken);
            }
        }
        catch
        {
            File.Delete(bundle);
            throw;
        }
        finally
        {
            Array.ForEach(copies, File.Delete);
        }
        return (range.After + 1, range.Through, missing.ToImmutable());
    }

    /// <summary>Finds the first event that a bundle needs to cover a time, including the state at that time.</summary>
    /// <returns>The last event up to then; null if the journal begins later.</returns>
    public static async Task<EventBound?> FindStartAsync(NodeHistory history, DateTimeOffset time, CancellationToken cancellationToken) =>
        history.Extent.FirstTime < time ? new EventBound((await history.FindMomentAsync(new EventBound(null, time), cancellationToken)).Ordering, null) : null;

    /// <summary>Unpacks a bundle into a folder, creating the folder if necessary.</summary>
    /// <returns>The journal's path there.</returns>
    /// <exception cref="HistoryException">The file is not a bundle, or the folder already contains a journal.</exception>
    public static async Task<string> UnpackAsync(string bundle, string folder, CancellationToken cancellationToken)
    {
        BundleFormat.RejectSupportBundle(bundle);
        var path = Path.Combine(folder, "journal.db");
        string[] files = [path, .. FeatureJournal.All.Select(journal => journal.SiblingPath(path))];
        if (files.FirstOrDefault(File.Exists) is { } existing)
            throw new HistoryException($"{existing} already exists: name another folder");
        Directory.CreateDirectory(folder);
        try
        {
            await using (var from = new GZipStream(File.OpenRead(bundle), CompressionMode.Decompress))
            await using (var to = new FileStream(path, FileMode.CreateNew))
                await from.CopyToAsync(to, cancellationToken);
            await SplitAsync(path, cancellationToken);
            return path;
        }
        catch (InvalidDataException e)
        {
            Array.ForEach(files, File.Delete);
            throw new HistoryException($"{bundle} is not a bundle, or is incomplete: copy it again, or write one with fabric journal export", e);
        }
        catch
        {
            Array.ForEach(files, File.Delete);
            throw;
        }
    }

    /// <summary>Copies a feature journal's events in the range's time span, with a snapshot of the state at its start.</summary>
    /// <returns>The reason why the copy failed, or null.</returns>
    private static async Task<string?> CopyAsync(FeatureJournal journal, NodeHistory history, JournalRange range, DateTimeOffset? until, string copy,
        Redaction? redaction, CancellationToken cancellationToken)
    {
        try
        {
            await using var featureHistory = await journal.OpenSiblingAsync(history.Path, cancellationToken);
            if (featureHistory is null)
                return null;
            until ??= FeatureJournal.QueryTime(history, (await history.FindMomentAsync(new EventBound(range.Through, null), cancellationToken)).Time);
            var end = await journal.StateAtAsync(featureHistory, until, cancellationToken);
            var begin = range.After < history.Extent.FirstOrdering ? null : await journal.StateAtAsync(
                featureHistory, (await history.FindMomentAsync(new EventBound(range.After, null), cancellationToken)).Time, cancellationToken);
            if (end is null)
                return "its retention has dropped the events of that period";
            if (end.Ordering == 0)
                return null;
            var featureRange = begin is null or { Ordering: 0 }
                ? new JournalRange(0, end.Ordering, null, null)
                : new JournalRange(begin.Ordering, end.Ordering, journal.ToSnapshot(begin.State, begin.Ordering), null);
            await featureHistory.CopyAsync(copy, featureRange, redaction, cancellationToken);
            return null;
        }
        catch (JournalException e)
        {
            File.Delete(copy);
            return e.Message;
        }
    }

    /// <summary>Splits the appended feature journals into their own files. Journals of features that are not installed are discarded.</summary>
    private static async Task SplitAsync(string path, CancellationToken cancellationToken)
    {
        var (part, rest) = ($"{path}.part", $"{path}.rest");
        try
        {
            for (var hasMore = await SplitTailAsync(path, rest, cancellationToken); hasMore;)
            {
                File.Move(rest, part, overwrite: true);
                hasMore = await SplitTailAsync(part, rest, cancellationToken);
                if (await OwnerOfAsync(part, cancellationToken) is { } journal)
                    File.Move(part, journal.SiblingPath(path));
            }
        }
        finally
        {
            File.Delete(part);
            File.Delete(rest);
        }
    }

    private static async Task<FeatureJournal?> OwnerOfAsync(string path, CancellationToken cancellationToken)
    {
        await using var file = SqliteNodeJournal.OpenReadOnly(path);
        var kinds = (await file.FindStreamsAsync("", cancellationToken)).Select(stream => stream.Kind).ToHashSet();
        return FeatureJournal.All.FirstOrDefault(journal => kinds.Contains(journal.Events.StreamKind!) || kinds.Contains(journal.SnapshotId.Kind));
    }

    /// <summary>Moves the data after a SQLite database's last page into another file.</summary>
    /// <returns>False if there is no such data.</returns>
    /// <exception cref="InvalidDataException">The file does not begin with a whole database. GZipStream does not report a truncated stream.</exception>
    private static async Task<bool> SplitTailAsync(string path, string rest, CancellationToken cancellationToken)
    {
        await using var unpacked = new FileStream(path, FileMode.Open);
        // The header has the page size and the page count (SQLite file format, 1.3).
        var header = new byte[32];
        if (await unpacked.ReadAtLeastAsync(header, header.Length, throwOnEndOfStream: false, cancellationToken) < header.Length
            || !header.AsSpan().StartsWith("SQLite format 3\0"u8))
            throw new InvalidDataException();
        var pageSize = BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(16)) is var size && size == 1 ? 1 << 16 : size;
        var end = pageSize * (long)BinaryPrimitives.ReadUInt32BigEndian(header.AsSpan(28));
        if (end > unpacked.Length)
            throw new InvalidDataException();
        if (end == 0 || end == unpacked.Length)
            return false;
        unpacked.Position = end;
        await using (var to = new FileStream(rest, FileMode.Create))
            await unpacked.CopyToAsync(to, cancellationToken);
        unpacked.SetLength(end);
        return true;
    }

    private static async Task<JournalRange> RangeAsync(
        NodeHistory history, EventBound? since, EventBound? until, CancellationToken cancellationToken)
    {
        var extent = history.Extent;
        var last = until is null || until.Time > extent.LastTime || until.Ordering > extent.LastOrdering
            ? extent.LastOrdering
            : (await history.FindMomentAsync(until, cancellationToken)).Ordering;
        var fromStart = since is null || since.Time < extent.FirstTime || since.Ordering <= extent.FirstOrdering;
        var first = fromStart ? extent.FirstOrdering
            : since!.Ordering ?? (await history.FindMomentAsync(since, cancellationToken)).Ordering + 1;
        if (first > last)
            throw new HistoryException($"the journal at {history.Path} has no event from {since} to {until?.ToString() ?? "now"}");
        // Dropped events survive only in the journal's state snapshots, which may refer to any interned string: copy them all.
        if (fromStart && (last == extent.LastOrdering || extent.DroppedThrough > 0))
            return new JournalRange(0, last, null, null);
        var state = fromStart ? NodeState.Initial : await TryStateAsync(history, first - 1, cancellationToken);
        if (state is null)
            return new JournalRange(first - 1, last, null, null);
        var texts = ReferencedTextIds.Of(state);
        await foreach (var e in history.ReadEventsAsync(first, last, cancellationToken))
            texts.UnionWith(ReferencedTextIds.Of(e.Envelope.Stream, e.Event));
        return fromStart ? new JournalRange(0, last, null, texts) : new JournalRange(first - 1, last, NodeStateSnapshot.Of(state), texts);
    }

    // If retention has dropped the earlier events, the range is still worth reading, and can be replayed from its first snapshot on.
    private static async Task<NodeState?> TryStateAsync(NodeHistory history, long ordering, CancellationToken cancellationToken)
    {
        try
        {
            return (await history.StateAtAsync(new EventBound(ordering, null), cancellationToken)).State;
        }
        catch (HistoryException)
        {
            return null;
        }
    }
}
