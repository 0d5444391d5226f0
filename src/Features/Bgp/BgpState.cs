using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary>This node's BGP sessions and advertised routes: the projection of its <see cref="BgpEvent"/>.</summary>
/// <param name="Sessions">By their names.</param>
/// <param name="Exports">The routes' peers and attributes, keyed by tag. Unused entries are removed only when another is added.</param>
public sealed record BgpState(
    ImmutableSortedDictionary<string, BgpSession> Sessions, ImmutableSortedDictionary<Cidr, BgpRoute> Routes,
    ImmutableSortedDictionary<uint, BgpExport> Exports)
    : IStateSlice
{
    public static BgpState Empty { get; } = new(
        ImmutableSortedDictionary<string, BgpSession>.Empty, ImmutableSortedDictionary<Cidr, BgpRoute>.Empty, ImmutableSortedDictionary<uint, BgpExport>.Empty);

    // Restore the ordinal comparer, which is lost when a snapshot is deserialized.
    public ImmutableSortedDictionary<string, BgpSession> Sessions { get; init; } = Sessions.WithComparers(StringComparer.Ordinal);

    [JsonIgnore]
    public bool IsEmpty => Sessions.IsEmpty && Routes.IsEmpty;

    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => ("bgp", BgpStateJson.Default.BgpState);

    IStateSlice IStateSlice.Apply(IEvent e) => e switch
    {
        BgpSessionChanged { IsRemoved: true, Session.Name: var name } => this with { Sessions = Sessions.Remove(name) },
        BgpSessionChanged { Session: var session } => this with { Sessions = Sessions.SetItem(session.Name, session) },
        BgpRoutesChanged change => Apply(change),
        _ => this,
    };

    private BgpState Apply(BgpRoutesChanged change)
    {
        var routes = Routes.RemoveRange(change.Withdrawn.Select(w => w.Prefix))
            .SetItems(change.Advertised.Select(route => KeyValuePair.Create(route.Prefix, route)));
        var kept = change.Exports.IsEmpty ? Exports : Exports.RemoveRange(Exports.Keys.Except(routes.Values.Select(route => route.Export)));
        return this with { Routes = routes, Exports = kept.SetItems(change.Exports.Select(export => KeyValuePair.Create(export.Tag, export))) };
    }
}

public static class BgpStateSlice
{
    extension(NodeState state)
    {
        public BgpState Bgp => state.Slice<BgpState>();
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(BgpState))]
internal sealed partial class BgpStateJson : JsonSerializerContext;
