using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf;

/// <summary>What the clients that one node has seen asked for, from its flow records.</summary>
/// <param name="Since">When its records begin, or the start of the query's period if that is later.</param>
/// <param name="Pods">The node's own pods in these requests, including deleted ones.</param>
/// <param name="Requests">The open ones first, then the newest.</param>
/// <param name="Omitted">How many requests are beyond the query's limit.</param>
/// <param name="Fault">Why it does not record connections now; null if it does.</param>
/// <param name="AllAnswersSince">Since when it has recorded the DNS answers of all its pods; null if it does not.</param>
public sealed record NodeRequests(
    NodeName Node, DateTimeOffset Since, ImmutableArray<RecordedPod> Pods, ImmutableArray<RecordedRequest> Requests, ImmutableArray<TrafficLoss> Losses,
    int Omitted = 0, string? Fault = null, ServiceScope Proxy = ServiceScope.Off, DateTimeOffset? AllAnswersSince = null)
{
    public static NodeRequests None(NodeName node, DateTimeOffset now, string fault) => new(node, now, [], [], [], Fault: fault);
}

/// <summary>The connections of one client to one address, pod or Service, and one port.</summary>
/// <param name="Flow">The latest of them, without its verdicts and domain names.</param>
/// <param name="Open">Whether one is open now.</param>
/// <param name="Domains">The names that the client had resolved to the requested address, with their aliases.</param>
/// <param name="QueriedNames">Those of them that were in its queries.</param>
/// <param name="Answered">True if the server has answered one; false if it has only refused some; null if neither, as with one-way UDP.</param>
/// <param name="NamedUntil">When it last had a name, if later connections had none; else null.</param>
public sealed record RecordedRequest(
    TrafficFlow Flow, DateTimeOffset First, DateTimeOffset Last, bool Open = false, ImmutableArray<string>? Domains = null,
    ImmutableArray<string>? QueriedNames = null, bool? Answered = null, DateTimeOffset? NamedUntil = null);

/// <summary>Null fields are left out, because a large cluster has hundreds of thousands of requests.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(NodeRequests))]
public sealed partial class RequestJson : JsonSerializerContext;
