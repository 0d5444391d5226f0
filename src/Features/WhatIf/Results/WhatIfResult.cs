using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.WhatIf;

/// <summary><c>/v1/what-if</c>: what a change would do to the recorded connections, and what it would make reachable.</summary>
/// <param name="Since">The time since which all nodes with pods have records, within the period that was asked for.</param>
/// <param name="Nodes">How many nodes have supplied records.</param>
/// <param name="Requests">How many combinations of client, target and port were evaluated.</param>
/// <param name="Changes">The evaluated objects that differ from those in the cluster.</param>
/// <param name="Findings">The most serious first, then by name.</param>
/// <param name="Missing">The gaps in the records that could hide a break. None can if the change takes nothing away.</param>
/// <param name="Limits">What can't be known about this change.</param>
public sealed record WhatIfResult(
    DateTimeOffset At,
    DateTimeOffset Since,
    int Nodes,
    int Requests,
    ImmutableArray<ChangedObject> Changes,
    ImmutableArray<ChangeFinding> Findings,
    ImmutableArray<MissingRecords> Missing,
    ImmutableArray<OtherObject> NotEvaluated,
    ImmutableArray<string> Limits);

/// <param name="Action">added, changed, reverted, deleted or drained.</param>
/// <param name="Pods">How many pods a policy would select; null for other objects, and for a deleted policy.</param>
public sealed record ChangedObject(ObjectId Id, string File, string Action, int? Pods = null);

/// <param name="Accepted">The reason in the file of accepted findings; null unless that lists the node.</param>
/// <param name="GapSeconds">How long the node recorded nothing, in total; null if its records are missing for another reason.</param>
public sealed record MissingRecords(NodeName Node, string Reason, string? Accepted = null, long? GapSeconds = null);

/// <summary>One consequence of a change.</summary>
/// <param name="From">A workload as <c>NAMESPACE/NAME</c>, or a description of other clients.</param>
/// <param name="To">A workload, <c>Service NAMESPACE/NAME</c>, a domain name or an address.</param>
/// <param name="Port">As the client asks for it: <c>tcp/5432</c>. An opening may have several.</param>
/// <param name="Fields">The parts of the change that are responsible.</param>
/// <param name="Cause">What <c>fabric why</c> would name; null unless a connection would fail.</param>
/// <param name="Network">The virtual network; null for the default one.</param>
/// <param name="Last">When the connection was last seen; null if the finding is not from records.</param>
/// <param name="Endpoints">The workloads behind a Service, as they are now.</param>
/// <param name="Accepted">The reason in the file of accepted findings; null unless that lists it.</param>
public sealed record ChangeFinding(
    Effect Effect, string From, string To, string Port, string Reason, ImmutableArray<ResponsibleField> Fields, Cause? Cause = null, string? Remedy = null,
    NetworkName? Network = null, DateTimeOffset? Last = null, ImmutableArray<string>? Endpoints = null, string? Accepted = null)
{
    public string Route() => $"{From} → {To}{(Network is { } network ? $"@{network}" : "")} {Port}".TrimEnd();
}

/// <summary>The kinds of findings, the most serious first.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<Effect>))]
public enum Effect
{
    /// <summary>The connection would fail for good.</summary>
    [JsonStringEnumMemberName("break")]
    Break,

    /// <summary>The connection would fail until all pods are replaced.</summary>
    [JsonStringEnumMemberName("rollout")]
    Rollout,

    /// <summary>The connection may fail, depending on something that is not recorded.</summary>
    [JsonStringEnumMemberName("undecided")]
    Undecided,

    /// <summary>The server would see another source address.</summary>
    [JsonStringEnumMemberName("source")]
    Source,

    /// <summary>A connection that is impossible now would be possible.</summary>
    [JsonStringEnumMemberName("opened")]
    Opened,
}

/// <param name="Change">Null if the whole object would be added, deleted or drained.</param>
public sealed record ResponsibleField(string File, ObjectId Object, string Action, FieldChange? Change = null)
{
    public override string ToString() => Change is null ? $"{File}: {Object} is {Action}"
        : $"{File}: {Object}: {Change}{(Action == ObjectAction.Reverted ? " (the unchanged manifest undoes a change in the cluster)" : "")}";
}

/// <summary>As in <see cref="AdminJson"/>, every property is always present.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(WhatIfResult))]
[JsonSerializable(typeof(ProposedChange))]
[JsonSerializable(typeof(WhatIfInput))]
public sealed partial class WhatIfJson : JsonSerializerContext;
