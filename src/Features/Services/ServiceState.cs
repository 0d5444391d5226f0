using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>A node's Service state: the projection of the node's <see cref="ServicesChanged"/> events.</summary>
/// <remarks>
/// Immutable, and shares most of its memory with later states. So <see cref="ChangesSince"/> takes microseconds for one changed endpoint among 100,000.
/// </remarks>
public sealed class ServiceState : IServiceProxyState, IPeerPathSource
{
    private const int PageSize = 128;

    /// <summary>The frontends (one per Service port and IP family), paged by id. A change copies only its page; the others stay shared.</summary>
    private readonly ImmutableArray<ServiceFrontend?[]?> _pages;

    private ServiceState(long sequenceNr, ImmutableArray<ServiceFrontend?[]?> pages)
    {
        SequenceNr = sequenceNr;
        _pages = pages;
    }

    [JsonConstructor]
    public ServiceState(long sequenceNr, IEnumerable<ServiceFrontend>? frontends)
        : this(sequenceNr, UpdatePages([], frontends ?? [], []))
    {
    }

    public static ServiceState Empty { get; } = new(0, frontends: null);

    /// <summary>The last event that the state includes.</summary>
    public long SequenceNr { get; }

    /// <summary>The clients for which the node's flows translate connections to these Services.</summary>
    public ServiceScope Scope { get; init; }

    /// <summary>Null in the journals of earlier releases.</summary>
    public ProxyProfile? Profile { get; init; }

    /// <summary>See <see cref="ServiceConnection.LegacyScope"/>.</summary>
    [JsonIgnore]
    public ServiceScope? LegacyScope => Profile is { KeepsClients: true } ? null : Scope;

    /// <summary>Whether the cluster's Services have been read. Until then, an address that is not here may be a Service's.</summary>
    [JsonPropertyName("areRead")]
    public bool HasSynced { get; init; }

    /// <summary>The host ports of the node's pods; null if it has none.</summary>
    public ImmutableArray<PodHostPort>? HostPorts { get; init; }

    /// <summary>The last assigned id. The next free id after it is assigned next, so that a released id is reused as late as possible.</summary>
    public uint LastId { get; init; }

    /// <summary>All frontends, sorted by id.</summary>
    public IEnumerable<ServiceFrontend> Frontends => _pages.Where(page => page is not null).SelectMany(page => page!).OfType<ServiceFrontend>();

    IEnumerable<IpAddress> IServiceProxyState.Addresses => Frontends.SelectMany(f => f.Addresses).Select(a => a.Address);

    IEnumerable<(IpAddress Address, ushort Port)> IServiceProxyState.ApiServers =>
        Frontends.Where(f => (f.Namespace, f.Name) is ("default", "kubernetes")).SelectMany(f => f.Endpoints).Select(e => (e.Address, e.Port));

    // It has its own journal, because endpoints change constantly. A reader of both journals adds it to the node's state.
    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => null;

    IStateSlice IStateSlice.Apply(IEvent e) => this;

    /// <summary>The frontend with this id; null: there is none.</summary>
    public ServiceFrontend? Find(uint id) => id / PageSize < _pages.Length ? _pages[(int)(id / PageSize)]?[id % PageSize] : null;

    /// <summary>The frontends that were added, removed or changed compared with another state, usually an earlier one, sorted by id.</summary>
    /// <remarks><see cref="Scope"/> and <see cref="HasSynced"/> are for the caller to compare.</remarks>
    public IEnumerable<FrontendChange> ChangesSince(ServiceState before)
    {
        for (var page = 0; page < Math.Max(_pages.Length, before._pages.Length); page++)
        {
            var (old, @new) = (page < before._pages.Length ? before._pages[page] : null, page < _pages.Length ? _pages[page] : null);
            if (ReferenceEquals(old, @new))
                continue;
            for (var slot = 0; slot < PageSize; slot++)
            {
                if (!Equals(old?[slot], @new?[slot]))
                    yield return new FrontendChange(old?[slot], @new?[slot]);
            }
        }
    }

    /// <summary>Applies an event. It accepts every event without validation.</summary>
    public ServiceState Apply(long sequenceNr, ServicesChanged e)
    {
        var changed = e.Endpoints.Select(change => (Change: change, Old: Find(change.Id))).Where(c => c.Old is not null)
            .Select(c => c.Old! with { Endpoints = Apply(c.Old!.Endpoints, c.Change) });
        var profile = e.Profile ?? (e.Scope is null ? Profile : null);
        return With(sequenceNr, [.. e.Frontends, .. changed], e.Removed, e.Scope ?? Scope, e.HasSynced ?? HasSynced, profile)
            .WithHostPorts(e.HostPorts ?? HostPorts ?? []);
    }

    /// <summary>Returns the state with these frontends changed and removed.</summary>
    public ServiceState With(ImmutableArray<ServiceFrontend> changed, ImmutableArray<uint> removed) =>
        changed.IsEmpty && removed.IsEmpty ? this : With(SequenceNr, changed, removed, Scope, HasSynced, Profile);

    public ServiceState With(ServiceScope scope, bool hasSynced) =>
        (scope, hasSynced) == (Scope, HasSynced) ? this : With(SequenceNr, [], [], scope, hasSynced, Profile);

    public ServiceState With(ProxyProfile profile) => profile == Profile ? this : With(SequenceNr, [], [], Scope, HasSynced, profile);

    public ServiceState WithHostPorts(ImmutableArray<PodHostPort> hostPorts) => hostPorts.SequenceEqual(HostPorts ?? [])
        ? this
        : new(SequenceNr, _pages)
        {
            Scope = Scope, Profile = Profile, HasSynced = HasSynced, LastId = LastId, HostPorts = hostPorts.IsEmpty ? null : hostPorts,
        };

    // External clients are relayed through the tunnel.
    bool IPeerPathSource.UsesTunnel => Scope != ServiceScope.Off;

    /// <summary>The events that turn an earlier state into this one; none if the two are equal.</summary>
    /// <param name="reason">The object changes that caused it, as a sentence.</param>
    /// <param name="maxEndpoints">A large change is several events, so that none keeps the journal and its readers busy for long.</param>
    public IEnumerable<ServicesChanged> EventsSince(ServiceState before, string reason, int maxEndpoints = 2000)
    {
        var (next, size) = (new ServicesChanged(reason, [], [], []), 0);
        foreach (var change in ChangesSince(before))
        {
            if (size >= maxEndpoints)
            {
                yield return next;
                (next, size) = (new ServicesChanged(reason, [], [], []), 0);
            }
            next = next.With(change.Old, change.New);
            size += change.New is null ? 1 : change.New.EqualsExceptEndpoints(change.Old) ? next.Endpoints[^1].Size : 10 + change.New.Endpoints.Length;
        }
        // Only the last event may mark the Services as completely read.
        next = next with { Scope = Scope == before.Scope ? null : Scope, HasSynced = HasSynced == before.HasSynced ? null : HasSynced };
        if (next.Scope is not null || Profile != before.Profile)
            next = next with { Profile = Profile };
        if (!next.IsEmpty)
            yield return next;
        if (!PodHostPort.AreSame(HostPorts, before.HostPorts))
            yield return new ServicesChanged("the host ports of this node's pods changed", [], [], []) { HostPorts = HostPorts ?? [] };
    }

    private ServiceState With(long sequenceNr, ImmutableArray<ServiceFrontend> changed, ImmutableArray<uint> removed, ServiceScope scope, bool hasSynced,
        ProxyProfile? profile) => new(sequenceNr, UpdatePages(_pages, changed, removed))
        {
            Scope = scope,
            HasSynced = hasSynced,
            Profile = profile,
            HostPorts = HostPorts,
            LastId = changed.Select(f => f.Id).LastOrDefault(id => Find(id) is null, LastId),
        };

    private static ImmutableArray<ServiceEndpoint> Apply(ImmutableArray<ServiceEndpoint> endpoints, EndpointsChanged change)
    {
        var gone = change.Removed.Concat(change.Set).Select(e => (e.Address, e.Port)).ToHashSet();
        return [.. endpoints.Where(e => !gone.Contains((e.Address, e.Port))).Concat(change.Set).Order()];
    }

    private static ImmutableArray<ServiceFrontend?[]?> UpdatePages(
        ImmutableArray<ServiceFrontend?[]?> pages, IEnumerable<ServiceFrontend> changed, ImmutableArray<uint> removed)
    {
        var all = pages.ToList();
        var copied = new HashSet<uint>();
        foreach (var id in removed)
        {
            if (id / PageSize < pages.Length)
                WritablePage(id)[id % PageSize] = null;
        }
        foreach (var frontend in changed)
            WritablePage(frontend.Id)[frontend.Id % PageSize] = frontend;
        foreach (var page in copied.Where(page => all[(int)page]!.All(f => f is null)))
            all[(int)page] = null;
        return [.. all];

        ServiceFrontend?[] WritablePage(uint id)
        {
            var page = id / PageSize;
            while (all.Count <= page)
                all.Add(null);
            if (copied.Add(page))
                all[(int)page] = all[(int)page] is { } old ? [.. old] : new ServiceFrontend?[PageSize];
            return all[(int)page]!;
        }
    }
}

/// <summary>A frontend before and after a change.</summary>
/// <param name="Old">Null: it is new.</param>
/// <param name="New">Null: it is gone.</param>
public readonly record struct FrontendChange(ServiceFrontend? Old, ServiceFrontend? New);

/// <summary>Stores the state of a Services journal as snapshots in that journal. A snapshot's sequence number is its journal position.</summary>
public static class ServiceStateSnapshot
{
    public const string Manifest = "service-state/1";

    private const string Frontends = "frontends";

    private const int FrontendsPerChunk = 100;

    public static PersistenceId Id { get; } = new("service-state", "all");

    public static byte[] Write(ServiceState state)
    {
        var output = new ArrayBufferWriter<byte>();
        foreach (var _ in Write(state, output))
        {
        }
        return output.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Writes the state incrementally, one chunk per enumerated element. 100,000 endpoints take a tenth of a second, which would block the event loop.
    /// </summary>
    public static IEnumerable<int> Write(ServiceState state, IBufferWriter<byte> output)
    {
        ArgumentNullException.ThrowIfNull(state);
        using var writer = new Utf8JsonWriter(output);
        writer.WriteStartObject();
        var all = new ServiceState(state.SequenceNr, frontends: null)
        {
            Scope = state.Scope, Profile = state.Profile, HasSynced = state.HasSynced, LastId = state.LastId, HostPorts = state.HostPorts,
        };
        using (var header = JsonSerializer.SerializeToDocument(all, ServiceStateJson.Default.ServiceState))
        {
            foreach (var property in header.RootElement.EnumerateObject().Where(p => p.Name != Frontends))
                property.WriteTo(writer);
        }
        writer.WriteStartArray(Frontends);
        var written = 0;
        foreach (var frontend in state.Frontends)
        {
            JsonSerializer.Serialize(writer, frontend, ServiceStateJson.Default.ServiceFrontend);
            if (++written % FrontendsPerChunk == 0)
                yield return written;
        }
        writer.WriteEndArray();
        writer.WriteEndObject();
    }

    /// <exception cref="JsonException">The payload is not a valid state.</exception>
    public static ServiceState Read(ReadOnlySpan<byte> payload) =>
        JsonSerializer.Deserialize(payload, ServiceStateJson.Default.ServiceState) ?? throw new JsonException("it is null");
}

public static class ServiceStateSlice
{
    extension(NodeState state)
    {
        /// <summary>What this node serves for the cluster's Services.</summary>
        public ServiceState Services => state.Slice<ServiceState>();
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ServiceState))]
internal sealed partial class ServiceStateJson : JsonSerializerContext;
