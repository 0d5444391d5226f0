using System.Globalization;
using System.Text;
using Fabric.Actors;
using Fabric.Archive;

namespace Fabric.HistoryServer;

/// <summary>A <see cref="RetentionClock"/> whose time is stored, so that a server that starts with a wrong clock deletes nothing. Thread-safe.</summary>
internal sealed class ArchiveClock(IObjectStore store, SegmentCatalog catalog, TimeProvider time)
{
    private const string Key = "clock";

    private static readonly TimeSpan s_saveInterval = TimeSpan.FromMinutes(10);

    private RetentionClock? _clock;
    private DateTimeOffset _saved;

    /// <exception cref="ArchiveException">The storage can't be read.</exception>
    public async Task<RetentionTime> ReadAsync(CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _clock) is null)
            Interlocked.CompareExchange(ref _clock, RetentionClock.Resume(time, await LoadAsync(cancellationToken)), null);
        return _clock!.Read();
    }

    /// <summary>One caller at a time.</summary>
    public async Task SaveAsync(CancellationToken cancellationToken)
    {
        var trusted = (await ReadAsync(cancellationToken)).Trusted;
        if ((trusted - _saved).Duration() < s_saveInterval)
            return;
        try
        {
            await store.PutAsync(Key, Encoding.UTF8.GetBytes($"{trusted:O}"), cancellationToken);
            _saved = trusted;
        }
        catch (ArchiveException)
        {
            // An older time only delays expiry, and uploads report a storage that can't be written.
        }
    }

    private async Task<DateTimeOffset?> LoadAsync(CancellationToken cancellationToken)
    {
        var text = Encoding.UTF8.GetString(await store.GetAsync(Key, cancellationToken) ?? []);
        if (DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out var stored))
            return stored;
        // The last release has stored none.
        return await catalog.ListHoursAsync(null, null, cancellationToken) is [.., var newest] ? newest.AddHours(1) : null;
    }
}
