using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>A change of what a node serves for the cluster's Services: all that changed at one moment.</summary>
/// <param name="Because">The objects' changes that led to it, as a sentence: "EndpointSlice shop/web-5xq2r changed".</param>
/// <param name="Frontends">New frontends, and those of which more than endpoints changed, each as a whole.</param>
/// <param name="Removed">The ids of frontends that are gone.</param>
/// <param name="Endpoints">For the other frontends, which endpoints changed.</param>
public sealed record ServicesChanged(
    [property: Redact(Sensitive.Description)] string Because,
    ImmutableArray<ServiceFrontend> Frontends,
    ImmutableArray<uint> Removed,
    ImmutableArray<EndpointsChanged> Endpoints) : IEvent
{
    /// <summary>For whom the flows translate from here on; null if that has not changed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ServiceScope? Scope { get; init; }

    /// <summary>
    /// True once the cluster's Services have been read, so that there is none that is in no event; false when the agent stops following them; null if that has
    /// not changed.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? AreRead { get; init; }

    [JsonIgnore]
    public bool IsEmpty => Scope is null && AreRead is null && Frontends.IsEmpty && Removed.IsEmpty && Endpoints.IsEmpty;

    public string Describe() => Because;

    /// <summary>The event with one more frontend's change.</summary>
    /// <param name="old">Null: it is new.</param>
    /// <param name="new">Null: it is gone.</param>
    public ServicesChanged With(ServiceFrontend? old, ServiceFrontend? @new) =>
        @new is null ? this with { Removed = Removed.Add(old!.Id) }
        : @new.IsSameButEndpoints(old) ? this with { Endpoints = Endpoints.Add(EndpointsChanged.Between(old!, @new)) }
        : this with { Frontends = Frontends.Add(@new) };
}

/// <summary>A change of a frontend's endpoints.</summary>
/// <param name="Id">The frontend's.</param>
/// <param name="Set">New endpoints, and those that are used in another way than before.</param>
/// <param name="Removed">Only address and port matter.</param>
public sealed record EndpointsChanged(uint Id, ImmutableArray<ServiceEndpoint> Set, ImmutableArray<ServiceEndpoint> Removed)
{
    [JsonIgnore]
    public int Size => Set.Length + Removed.Length;

    /// <summary>How the endpoints of one and the same frontend differ.</summary>
    public static EndpointsChanged Between(ServiceFrontend old, ServiceFrontend @new)
    {
        var places = @new.Endpoints.Select(e => (e.Address, e.Port)).ToHashSet();
        return new EndpointsChanged(
            @new.Id, [.. @new.Endpoints.Except(old.Endpoints)], [.. old.Endpoints.Where(e => !places.Contains((e.Address, e.Port)))]);
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(ServicesChanged))]
public sealed partial class ServicesJson : JsonSerializerContext;
