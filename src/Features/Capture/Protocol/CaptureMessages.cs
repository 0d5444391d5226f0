using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>From the command to an agent. The first message has a request and a plan. One with neither is a heartbeat, unless it stops the capture.</summary>
internal sealed record ClientMessage(CaptureRequest? Request = null, CapturePlan? Plan = null, bool Stop = false);

/// <param name="Subject">The names and filters, for the journal.</param>
internal sealed record CaptureRequest(string Id, string User, string Subject, bool HasPayload, int MaxSeconds, long MaxBytes);

/// <summary>From an agent to the command.</summary>
/// <param name="Opened">Precedes the interface's packets.</param>
/// <param name="IsStarted">The interfaces that existed at the start are open.</param>
/// <param name="Drops">The totals of the interfaces whose count has changed.</param>
/// <param name="Warning">Something is not captured, but the rest is.</param>
/// <param name="Ended">Set in the last message.</param>
/// <param name="Error">Why the capture was refused or has failed.</param>
internal sealed record AgentMessage(CapturedInterface? Opened = null, bool IsStarted = false, ImmutableArray<InterfaceDrops>? Drops = null,
    string? Warning = null, CaptureEndReason? Ended = null, string? Error = null);

/// <param name="Number">Identifies it among this node's interfaces in this capture.</param>
/// <param name="Pod">NAMESPACE/NAME; null for an interface of the node.</param>
/// <param name="IsSource">Whether the plan's source selects the pod; the same for the target.</param>
internal sealed record CapturedInterface(int Number, string? Pod, string Device, ImmutableArray<IpAddress> Addresses, bool IsSource, bool IsTarget);

internal sealed record InterfaceDrops(int Number, long Dropped);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UseStringEnumConverter = true,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ClientMessage))]
[JsonSerializable(typeof(AgentMessage))]
[JsonSerializable(typeof(CaptureQuery))]
[JsonSerializable(typeof(PlannerMessage))]
internal sealed partial class CaptureMessageJson : JsonSerializerContext;
