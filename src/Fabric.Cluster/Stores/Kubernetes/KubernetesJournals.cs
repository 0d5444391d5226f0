using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Reads each stream's Journal object, updates it by compare-and-set, and garbage-collects its parts (segments and snapshots).</summary>
/// <remarks>
/// A part is a separate object, written for one resourceVersion of its Journal. While that is current, the PUT that refers to it may still come. Once the
/// journal has another version, that PUT never takes effect, so a part that the journal does not refer to by then is garbage. Orphans are thus
/// distinguished from newly written ones without timeouts, and a late deletion removes nothing that has come into use meanwhile.
/// </remarks>
internal sealed class KubernetesJournals(IKubernetesApi api, JournalNames names, JournalFeed feed, JournalPartStore parts, StoreLoop loop)
{
    /// <summary>The limit on conflicts during one write.</summary>
    public const int MaxAttempts = 16;

    private readonly Dictionary<PersistenceId, CachedJournal> _heads = [];
    private readonly HashSet<PersistenceId> _swept = [];
    private readonly Dictionary<PersistenceId, string> _failedVersions = [];
    private bool _isCrdServed;

    /// <summary>The journal as last seen, if its last event had the sequence number <c>last</c>. Otherwise the journal is read again.</summary>
    public async Task<CachedJournal> GetCachedOrReadAsync(PersistenceId stream, long last, CancellationToken cancellationToken) =>
        _heads.TryGetValue(stream, out var cached) && cached.Head.Last == last ? cached : await ReadAsync(stream, cancellationToken);

    public async Task<CachedJournal> ReadAsync(PersistenceId stream, CancellationToken cancellationToken)
    {
        CachedJournal cached;
        try
        {
            var journal = await api.GetAsync(JournalObject.Resource, names.Namespace, names.Journal(stream), cancellationToken);
            cached = new CachedJournal(JournalRecords.Validate(stream, names.Cluster, journal), journal.Metadata);
            _isCrdServed = true;
            feed.Offer(journal);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            await CheckKindAsync(cancellationToken);
            cached = new CachedJournal(JournalRecords.Empty(names.Cluster, stream), names.JournalMeta(stream));
        }
        // Another writer has changed the stream, and may have left orphaned parts. The next write here sweeps for them.
        if (!_heads.TryGetValue(stream, out var before) || before.Version != cached.Version)
            _swept.Remove(stream);
        return _heads[stream] = cached;
    }

    /// <summary>Rereads a journal that must have changed since <paramref name="cached"/>, as when a part is missing. If it has not, the part is lost.</summary>
    public async Task<CachedJournal> ReadChangedAsync(PersistenceId stream, CachedJournal cached, CancellationToken cancellationToken)
    {
        var latest = await ReadAsync(stream, cancellationToken);
        return latest.Version != cached.Version
            ? latest
            : throw new JournalException($"read {stream}", $"a segment of the journal {cached.Metadata.Name} is missing",
                isTransient: false) { IsIncomplete = true };
    }

    /// <summary>Replaces the head (the Journal object's spec), unless the object has changed since it was cached.</summary>
    /// <returns>Whether the write succeeded, and the current head.</returns>
    /// <exception cref="KubernetesException">The write failed although the cached head is still stored, or its outcome is unknown.</exception>
    public async Task<(bool Succeeded, CachedJournal Current)> UpdateAsync(
        PersistenceId stream, CachedJournal cached, JournalSpec updated, CancellationToken cancellationToken)
    {
        _heads.Remove(stream);
        CachedJournal latest;
        try
        {
            var stored = cached.Exists
                ? await api.ReplaceAsync(JournalObject.Resource, new(cached.Metadata with { ClearsManagedFields = true }, updated), null, cancellationToken)
                : await api.CreateAsync(JournalObject.Resource, new JournalObject(cached.Metadata, updated), cancellationToken);
            latest = new CachedJournal(updated, stored.Metadata);
            _heads[stream] = latest;
            feed.Offer(stored);
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.Conflict or ApiFault.AlreadyExists
            || e.Fault == ApiFault.NotFound && cached.Exists)
        {
            RecordFailedWrite(stream, cached.Version);
            latest = await ReadAsync(stream, cancellationToken);
            // The journal is unchanged, so a quota or a webhook rejected the write. It would reject an immediate retry too.
            if (latest.Version == cached.Version)
                throw;
            // Don't delete the parts of the snapshot in Previous: it may be a large one that is yet to be uploaded, and the retry refers to it again.
            ScheduleCleanup(stream, cached.Version, PartsOnlyIn(stream, updated with { Previous = null }, latest.Head), latest,
                maySweep: !IsLarge(latest.Head));
            return (false, latest);
        }
        catch (Exception e) when (e is KubernetesException or OperationCanceledException)
        {
            RecordFailedWrite(stream, cached.Version);
            throw;
        }
        ScheduleCleanup(stream, cached.Version, PartsOnlyIn(stream, cached.Head, updated), latest,
            maySweep: updated.Last == cached.Head.Last || !IsLarge(updated));
        return (true, latest);
    }

    /// <summary>Bumps the journal's resourceVersion if a failed write has left parts for the current one. Call it before writing more parts.</summary>
    /// <remarks>
    /// Those parts can't be recognised as garbage until the journal has another version. If an API server creates objects and refuses every PUT (a
    /// role without "update", a webhook), each attempt would add more of them, until etcd is full.
    /// </remarks>
    /// <returns>Whether the journal is at another version now.</returns>
    public async Task<bool> BumpAfterFailureAsync(PersistenceId stream, CachedJournal cached, CancellationToken cancellationToken)
    {
        if (!_failedVersions.TryGetValue(stream, out var version) || version != cached.Version)
            return false;
        // A PUT that changes nothing gets no new version, so an annotation changes.
        var annotations = (cached.Metadata.Annotations ?? ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal))
            .SetItem(JournalNames.PreviousVersionAnnotation, cached.Version);
        var touched = cached with { Metadata = cached.Metadata with { Annotations = annotations } };
        await UpdateAsync(stream, touched, cached.Head, cancellationToken);
        return true;
    }

    /// <summary>Writes parts for a version of the journal. On failure, records that some of them may be orphaned.</summary>
    public async Task<T> WritePartsAsync<T>(PersistenceId stream, string version, Func<Task<T>> write)
    {
        try
        {
            return await write();
        }
        catch (Exception e) when (e is KubernetesException or OperationCanceledException)
        {
            RecordFailedWrite(stream, version);
            throw;
        }
    }

    /// <summary>Records that a failed write for this version of the journal may have left orphaned parts.</summary>
    private void RecordFailedWrite(PersistenceId stream, string version)
    {
        _swept.Remove(stream);
        _failedVersions[stream] = version;
    }

    /// <summary>
    /// Whether the stream is too large to sweep for orphaned parts after an append. A sweep downloads all parts, so it then runs only after the rare
    /// writes that append nothing, such as a snapshot.
    /// </summary>
    private static bool IsLarge(JournalSpec head) => head.Snapshot is { Parts: > 1 } || head.Segments.Sum(segment => (long)segment.Bytes) > 256 << 10;

    private ImmutableArray<(bool IsSegment, string Name)> PartsOnlyIn(PersistenceId stream, JournalSpec head, JournalSpec other) =>
        [.. names.Parts(stream, head).Except(names.Parts(stream, other))];

    /// <summary>Deletes unreferenced parts in the background, and sweeps if there may be other orphans.</summary>
    /// <param name="writerVersion">The newest version of the journal that a writer of these parts can have known.</param>
    private void ScheduleCleanup(
        PersistenceId stream, string writerVersion, ImmutableArray<(bool IsSegment, string Name)> unused, CachedJournal latest, bool maySweep)
    {
        var hasNewVersion = latest.Version != writerVersion;
        var sweeps = maySweep && !_swept.Contains(stream) && hasNewVersion && latest.Exists;
        if (hasNewVersion && (sweeps || !unused.IsEmpty))
            loop.RunInBackground(token => CleanUpAsync(stream, unused, sweeps, token), KubernetesClusterStore.CallTimeout);
    }

    private async Task CleanUpAsync(
        PersistenceId stream, ImmutableArray<(bool IsSegment, string Name)> unused, bool sweeps, CancellationToken cancellationToken)
    {
        try
        {
            // Mark the stream as swept first, so that any later failure clears the mark.
            if (sweeps)
                _swept.Add(stream);
            foreach (var (isSegment, name) in unused)
                await parts.DeleteAsync(isSegment ? JournalPartObject.Segment : JournalPartObject.Snapshot, name, null, cancellationToken);
            if (sweeps && !await SweepAsync(stream, cancellationToken))
                _swept.Remove(stream);
        }
        catch (Exception e) when (e is KubernetesException or JournalException or OperationCanceledException)
        {
            _swept.Remove(stream);
        }
    }

    /// <summary>Deletes parts that no journal refers to or ever will.</summary>
    /// <returns>Whether no part is left that may still become garbage.</returns>
    private async Task<bool> SweepAsync(PersistenceId stream, CancellationToken cancellationToken)
    {
        var found = await parts.ListAsync(stream, cancellationToken);
        // The journal is read after the parts were listed. So if a later version refers to a listed part, that part was written for the version read
        // here.
        var cached = await ReadAsync(stream, cancellationToken);
        var used = names.Parts(stream, cached.Head).Select(p => p.Name).ToHashSet(StringComparer.Ordinal);
        var isClean = true;
        foreach (var (kind, part) in found.Where(f => !used.Contains(f.Part.Metadata.Name!)))
        {
            if (part.Spec.After == cached.Version)
                isClean = false;
            else
                await parts.DeleteAsync(kind, part.Metadata.Name!, part.Metadata.Uid, cancellationToken);
        }
        return isClean;
    }

    // Distinguishes a missing object from a missing CRD: a list request fails only for the latter.
    private async Task CheckKindAsync(CancellationToken cancellationToken)
    {
        if (_isCrdServed)
            return;
        await api.ListAsync(JournalObject.Resource, names.Journals, 1, null, null, cancellationToken);
        _isCrdServed = true;
    }
}

/// <summary>A journal as it was read or written last.</summary>
/// <param name="Metadata">Kept as read, so that a PUT preserves other clients' labels and annotations.</param>
internal sealed record CachedJournal(JournalSpec Head, ObjectMeta Metadata)
{
    public bool Exists => Metadata.ResourceVersion is not null;

    /// <summary>"0" if the journal does not exist. The API server never assigns that version.</summary>
    public string Version => Metadata.ResourceVersion ?? "0";
}
