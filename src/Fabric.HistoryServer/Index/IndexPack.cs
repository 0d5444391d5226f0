using System.IO.Compression;
using System.Net;
using System.Text;
using Fabric.Archive;

namespace Fabric.HistoryServer;

/// <summary>An immutable object with sorted entries of one day's index. Its key has the range of their terms (docs/reference/archive-format.md).</summary>
/// <param name="First">The <see cref="BoundOf"/> its first entry. Likewise <paramref name="Last"/>.</param>
internal sealed record IndexPack(string Key, string First, string Last, long SizeBytes)
{
    /// <summary>Bounds the memory of a search and of packing, whatever the size of a day's index.</summary>
    public const int MaxEntries = 10_000;

    private const string Prefix = "pack,";

    /// <summary>Two bounds and a unique suffix must fit into a file's name.</summary>
    private const int MaxBoundLength = 100;

    /// <summary>The start of an entry, up to its node's name. Bounds have the order of their entries.</summary>
    public static string BoundOf(string entry) =>
        entry[..Math.Min(entry.IndexOf(IndexTerms.Terminator) is >= 0 and var end ? end + 1 : entry.Length, MaxBoundLength)];

    /// <param name="day">The day's folder.</param>
    public static async Task<List<IndexPack>> ListAsync(IObjectStore store, string day, CancellationToken cancellationToken) =>
        await store.ListAsync(day + Prefix, cancellationToken).Select(found => Parse(found, day)).OfType<IndexPack>().ToListAsync(cancellationToken);

    /// <summary>Stores entries in as many packs of equal size as they need.</summary>
    /// <param name="singles">Those entries that are objects of their own, which the caller will delete next.</param>
    public static async Task WriteAsync(
        IObjectStore store, string day, IEnumerable<string> entries, HashSet<string> singles, CancellationToken cancellationToken)
    {
        var sorted = entries.Distinct().Order(StringComparer.Ordinal).ToList();
        var packCount = (sorted.Count + MaxEntries - 1) / MaxEntries;
        foreach (var part in sorted.Chunk((sorted.Count + packCount - 1) / packCount))
        {
            using var content = new MemoryStream();
            // The empty line at the end shows that the object is complete, which the decompressor does not check.
            using (var packed = new GZipStream(content, CompressionLevel.Optimal, leaveOpen: true))
                packed.Write(Encoding.UTF8.GetBytes($"{string.Join('\n', part)}\n\n"));
            // The key is never reused, so a replica that deletes a pack can't hit another replica's successor of it.
            var name = $"{Prefix}{BoundOf(part[0])},{BoundOf(part[^1])},{Guid.NewGuid():n}.gz".Replace('/', '.');
            var obsoleteKey = Array.Find(part, singles.Contains) is { } single ? day + single : null;
            await store.PutAsync(day + name, content.ToArray(), cancellationToken, obsoleteKey);
        }
    }

    public bool MayHave(string prefix) => BoundOf(prefix) is var start
        && string.CompareOrdinal(start, Last) <= 0 && (string.CompareOrdinal(First, start) <= 0 || First.StartsWith(start, StringComparison.Ordinal));

    public bool Overlaps(IndexPack other) => string.CompareOrdinal(First, other.Last) < 0 && string.CompareOrdinal(other.First, Last) < 0;

    /// <returns>The entries that begin with the prefix; null if the pack has been replaced.</returns>
    /// <exception cref="ArchiveException">The storage fails, or the pack is damaged: then the cause is an <see cref="InvalidDataException"/>.</exception>
    public async Task<List<string>?> ReadAsync(IObjectStore store, string prefix, CancellationToken cancellationToken)
    {
        if (await store.GetAsync(Key, cancellationToken) is not { } bytes)
            return null;
        try
        {
            return Unpack(bytes, prefix);
        }
        catch (InvalidDataException e)
        {
            throw new ArchiveException(HttpStatusCode.ServiceUnavailable, $"{Key} is damaged: run 'fabric-history reindex'", e);
        }
    }

    private static IndexPack? Parse(StoredObject found, string day) => found.Key[day.Length..].Replace('.', '/').Split(',') is [_, var first, var last, _]
        ? new IndexPack(found.Key, first, last, found.SizeBytes)
        : null;

    private static List<string> Unpack(byte[] bytes, string prefix)
    {
        using var lines = new StreamReader(new GZipStream(new MemoryStream(bytes), CompressionMode.Decompress));
        var (entries, isComplete) = (new List<string>(), false);
        while (lines.ReadLine() is { } line)
        {
            isComplete = line.Length == 0;
            if (!isComplete && line.StartsWith(prefix, StringComparison.Ordinal))
                entries.Add(line);
        }
        return isComplete ? entries : throw new InvalidDataException("it is incomplete");
    }
}
