using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>A change of a node's Service state: everything that changed at one moment. A frontend is one Service port in one IP family.</summary>
/// <param name="Reason">The object changes that caused it, as a sentence: "EndpointSlice shop/web-5xq2r changed".</param>
/// <param name="Frontends">New frontends, and those in which more than the endpoints changed, each in full.</param>
/// <param name="Removed">The ids of frontends that are gone.</param>
/// <param name="Endpoints">For the other frontends, which endpoints changed.</param>
public sealed record ServicesChanged(
    [property: Redact(Sensitive.Description), JsonPropertyName("because")] string Reason,
    ImmutableArray<ServiceFrontend> Frontends,
    ImmutableArray<uint> Removed,
    ImmutableArray<EndpointsChanged> Endpoints) : IBatchEvent
{
    /// <summary>The clients for which the flows translate from now on; null if unchanged.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ServiceScope? Scope { get; init; }

    /// <summary>Null if unchanged. An event with a <see cref="Scope"/> repeats it, because a release without this field may have run in between.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ProxyProfile? Profile { get; init; }

    /// <summary>True once all the cluster's Services have been read and recorded; false when the agent stops watching them; null if unchanged.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonPropertyName("areRead")]
    public bool? HasSynced { get; init; }

    /// <summary>The host ports of the node's pods from now on; null if unchanged.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PodHostPort>? HostPorts { get; init; }

    /// <summary>What each object changed, if there are several; else null. <see cref="Reason"/> then names the first few.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<ServiceChangeCause>? Causes { get; init; }

    /// <summary>The ids of all added, changed and removed frontends.</summary>
    [JsonIgnore]
    public IEnumerable<uint> FrontendIds => Frontends.Select(f => f.Id).Concat(Endpoints.Select(change => change.Id)).Concat(Removed);

    [JsonIgnore]
    public bool IsEmpty =>
        Scope is null && Profile is null && HasSynced is null && HostPorts is null && Frontends.IsEmpty && Removed.IsEmpty && Endpoints.IsEmpty;

    public string Describe() => Reason;

    /// <summary>The event with the object changes behind its frontends. It keeps its reason if none is known.</summary>
    /// <param name="reasonsOf">The object changes behind a frontend, each as a sentence.</param>
    public ServicesChanged WithCauses(Func<uint, IEnumerable<string>> reasonsOf) => WithCauses(
    [
        .. from id in FrontendIds
           from reason in reasonsOf(id)
           group id by reason into cause
           select new ServiceChangeCause(cause.Key, [.. cause]),
    ]);

    /// <param name="subject">A frontend's id, which a space and an endpoint may follow.</param>
    public IEvent Narrow(string subject) => uint.TryParse(subject.Split(' ')[0], CultureInfo.InvariantCulture, out var id) ? Narrow(id) : this;

    /// <summary>The part of the event that concerns one frontend.</summary>
    public ServicesChanged Narrow(uint id) => Causes?.Where(cause => cause.Frontends.Contains(id)).ToImmutableArray() is not [_, ..] causes ? this
        : WithCauses(causes) with
        {
            Frontends = [.. Frontends.Where(f => f.Id == id)], Removed = [.. Removed.Where(removed => removed == id)],
            Endpoints = [.. Endpoints.Where(change => change.Id == id)],
        };

    /// <summary>The event with one more frontend's change.</summary>
    /// <param name="old">Null: it is new.</param>
    /// <param name="new">Null: it is gone.</param>
    public ServicesChanged With(ServiceFrontend? old, ServiceFrontend? @new) =>
        @new is null ? this with { Removed = Removed.Add(old!.Id) }
        : @new.EqualsExceptEndpoints(old) ? this with { Endpoints = Endpoints.Add(EndpointsChanged.Between(old!, @new)) }
        : this with { Frontends = Frontends.Add(@new) };

    private ServicesChanged WithCauses(ImmutableArray<ServiceChangeCause> causes) => causes.IsEmpty ? this
        : this with { Reason = BatchReason.Of([.. causes.Select(cause => cause.Reason)]), Causes = causes.Length > 1 ? causes : null };
}

/// <summary>One of the object changes that a <see cref="ServicesChanged"/> merges.</summary>
/// <param name="Reason">The object's change, as a sentence.</param>
/// <param name="Frontends">The ids of the frontends that it added, changed or removed.</param>
public sealed record ServiceChangeCause(
    [property: Redact(Sensitive.Description), JsonPropertyName("because")] string Reason, ImmutableArray<uint> Frontends);

/// <summary>A change of a frontend's endpoints.</summary>
/// <param name="Id">The frontend's id.</param>
/// <param name="Set">New endpoints, and those whose use has changed.</param>
/// <param name="Removed">Only address and port matter.</param>
public sealed record EndpointsChanged(uint Id, ImmutableArray<ServiceEndpoint> Set, ImmutableArray<ServiceEndpoint> Removed)
{
    [JsonIgnore]
    public int Size => Set.Length + Removed.Length;

    /// <summary>The endpoint changes between two versions of a frontend.</summary>
    public static EndpointsChanged Between(ServiceFrontend old, ServiceFrontend @new)
    {
        var remaining = @new.Endpoints.Select(e => (e.Address, e.Port)).ToHashSet();
        return new EndpointsChanged(
            @new.Id, [.. @new.Endpoints.Except(old.Endpoints)], [.. old.Endpoints.Where(e => !remaining.Contains((e.Address, e.Port)))]);
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(ServicesChanged))]
public sealed partial class ServicesJson : JsonSerializerContext;
