using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>Maps manifests to event types and their JSON formats.</summary>
/// <remarks>
/// A manifest is <c>name/version</c>, for example <c>attachment-ready/1</c>. It is part of the storage format: a released manifest never changes its
/// meaning, and a changed event gets a new version. Only the catalog converts old formats, so its callers see only the current event types. Immutable
/// and thread-safe.
/// </remarks>
public sealed class EventCatalog
{
    private readonly ReadFormat[] _reads;
    private readonly FrozenDictionary<string, ReadFormat> _byManifest;
    private readonly FrozenDictionary<Type, WriteFormat[]> _byType;

    private EventCatalog(ReadFormat[] reads, WriteFormat[] writes)
    {
        _reads = reads;
        Level = writes.Select(f => f.Level).Append(FormatLevel.OldestWritten).Max();
        _byManifest = reads.ToFrozenDictionary(f => f.Declaration.Manifest, StringComparer.Ordinal);
        _byType = writes.GroupBy(f => f.Type).ToFrozenDictionary(g => g.Key, g => g.OrderByDescending(f => f.Level).ToArray());
        if (_byType.Values.FirstOrDefault(g => g.DistinctBy(f => f.Level).Count() < g.Length) is { } duplicates)
            throw new ArgumentException($"{duplicates[0].Type.Name} has two manifests of the same level", nameof(writes));
    }

    public IEnumerable<EventDeclaration> Declarations => _reads.Select(format => format.Declaration);

    /// <summary>The events' names, which are their manifests without the version.</summary>
    public IEnumerable<string> Names => Manifests.Select(EventDeclaration.NameOf).Distinct();

    public IEnumerable<string> Manifests => _byManifest.Keys.Order(StringComparer.Ordinal);

    /// <summary>The highest level (storage format version) of all manifests. Each node reports it to the cluster (<see cref="FormatLevel"/>).</summary>
    public int Level { get; }

    /// <summary>The manifest under which an event is written.</summary>
    /// <param name="level">The highest level that may be written. There is no limit by default.</param>
    public string ManifestOf(IEvent e, int level = int.MaxValue) => FormatOf(e, level).Manifest;

    /// <summary>The lowest level at which this event can be written.</summary>
    public int LevelOf(IEvent e) => FormatsOf(e)[^1].Level;

    /// <param name="level">As for <see cref="ManifestOf"/>.</param>
    public byte[] Encode(IEvent e, int level = int.MaxValue)
    {
        var format = FormatOf(e, level);
        return JsonSerializer.SerializeToUtf8Bytes(format.Write(e), format.Json);
    }

    /// <returns>False for an unknown manifest. The caller must stop replaying at that event.</returns>
    /// <exception cref="JsonException">The payload does not match its manifest, so the journal is corrupt.</exception>
    public bool TryDecode(string manifest, ReadOnlySpan<byte> payload, [NotNullWhen(true)] out IEvent? e)
    {
        e = null;
        if (!_byManifest.TryGetValue(manifest, out var format))
            return false;
        e = format.Read(JsonSerializer.Deserialize(payload, format.Declaration.Json) ?? throw new JsonException($"the payload of {manifest} is null"));
        return true;
    }

    /// <returns>Null for a manifest that this version does not know.</returns>
    public EventDeclaration? Find(string manifest) => _byManifest.GetValueOrDefault(manifest)?.Declaration;

    private WriteFormat FormatOf(IEvent e, int level) => Array.Find(FormatsOf(e), format => format.Level <= level)
        ?? throw new ArgumentException($"{e.GetType().Name} can't be written for readers of level {level}", nameof(e));

    private WriteFormat[] FormatsOf(IEvent e) => _byType.TryGetValue(e.GetType(), out var formats)
        ? formats
        : throw new ArgumentException($"{e.GetType().Name} has no manifest: register it in its catalog", nameof(e));

    private sealed record ReadFormat(EventDeclaration Declaration, Func<object, IEvent> Read);

    private sealed record WriteFormat(Type Type, string Manifest, JsonTypeInfo Json, int Level, Func<IEvent, object> Write);

    /// <summary>Collects declarations; <see cref="Build"/> makes the catalog.</summary>
    public sealed class Builder
    {
        private readonly List<ReadFormat> _reads = [];
        private readonly List<WriteFormat> _writes = [];

        /// <summary>Declares an event that is serialized directly.</summary>
        public Builder Add(EventDeclaration declaration)
        {
            _reads.Add(new ReadFormat(declaration, stored => (IEvent)stored));
            if (!declaration.IsSuperseded)
                _writes.Add(new WriteFormat(declaration.Json.Type, declaration.Manifest, declaration.Json, declaration.Level, e => e));
            return this;
        }

        /// <inheritdoc cref="Add(EventDeclaration)"/>
        /// <param name="level">Needed only for a manifest that the last release can't read.</param>
        /// <param name="isDetail">See <see cref="EventDeclaration.IsDetail"/>.</param>
        public Builder Add<T>(string manifest, JsonTypeInfo<T> json, int level = FormatLevel.First, LegacyFormat? legacy = null, bool isDetail = false)
            where T : class, IEvent => Add(new EventDeclaration(manifest, json, level) { Legacy = legacy, IsDetail = isDetail });

        /// <summary>Declares a manifest that is only read.</summary>
        public Builder AddSuperseded<T>(string manifest, JsonTypeInfo<T> json, LegacyFormat? legacy = null)
            where T : class, IEvent => Add(new EventDeclaration(manifest, json, FormatLevel.First) { Legacy = legacy, IsSuperseded = true });

        /// <summary>Declares an event that is serialized as another type.</summary>
        /// <param name="read">Converts the stored type to an event. It may return any event that uses this format as its <see cref="LegacyFormat"/>.</param>
        public Builder Add<T, TStored>(string manifest, JsonTypeInfo<TStored> json, Func<TStored, IEvent> read, Func<T, TStored> write)
            where T : class, IEvent
            where TStored : class
        {
            _reads.Add(new ReadFormat(new EventDeclaration(manifest, json, FormatLevel.First), stored => read((TStored)stored)));
            _writes.Add(new WriteFormat(typeof(T), manifest, json, FormatLevel.First, e => write((T)e)));
            return this;
        }

        public EventCatalog Build() => new([.. _reads.Select(WithLegacyFormats)], [.. _writes]);

        private ReadFormat WithLegacyFormats(ReadFormat format)
        {
            Func<object, IEvent?>[] readers =
            [
                .. from other in _reads
                   where other.Declaration.Legacy is { TryRead: not null } legacy && legacy.Manifest == format.Declaration.Manifest
                   select other.Declaration.Legacy!.TryRead!,
            ];
            return readers.Length == 0 ? format : format with { Read = Read };

            IEvent Read(object stored)
            {
                foreach (var reader in readers)
                {
                    if (reader(stored) is { } e)
                        return e;
                }
                return format.Read(stored);
            }
        }
    }
}
