using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>The record of who captured packets on this node. No event has a packet's content.</summary>
public abstract record CaptureEvent : FeatureEvent
{
    public const string StreamKind = "capture";

    public static PersistenceId Stream(NodeName node) => new(StreamKind, node.Value);
}

/// <summary>A capture is about to begin. No packet is read before this event is in the journal.</summary>
/// <param name="Id">The same on all nodes of the capture.</param>
/// <param name="User">As the command states it. The API server's audit log has the authenticated user of the exec request.</param>
/// <param name="Subject">The names and filters of the command.</param>
public sealed record CaptureStarted(
    [property: Redact(Sensitive.Identifier)] string Id, [property: Redact(Sensitive.Uid)] string User,
    [property: Redact(Sensitive.Description)] string Subject, bool HasPayload, int MaxSeconds, long MaxBytes) : CaptureEvent
{
    public override string Summarize() => $"{User} started capture {Id} of {Subject}, {(HasPayload ? "with payloads" : "headers only")}";
}

/// <summary>A capture has ended. This event is missing if the agent was killed or stopped meanwhile.</summary>
/// <param name="Pods">The pods that were captured on this node.</param>
/// <param name="Packets">How many packets this node sent to the command.</param>
/// <param name="Dropped">How many the kernel dropped, because they were not read in time.</param>
public sealed record CaptureEnded(
    [property: Redact(Sensitive.Identifier)] string Id, CaptureEndReason Reason, [property: Redact(Sensitive.PodKey)] ImmutableArray<string> Pods,
    long Packets, long Dropped) : CaptureEvent
{
    public override string Summarize() => $"capture {Id} ended ({EnumNames.Of(Reason)}): {Packets} packets"
        + $"{(Pods.IsEmpty ? "" : $" of {JoinTruncated(Pods, ", ")}")}, {Dropped} dropped";
}

[JsonConverter(typeof(JsonStringEnumConverter<CaptureEndReason>))]
public enum CaptureEndReason
{
    /// <summary>The user ended it, or on a node: the command did.</summary>
    [JsonStringEnumMemberName("stopped")]
    Stopped,

    [JsonStringEnumMemberName("timeLimit")]
    TimeLimit,

    [JsonStringEnumMemberName("sizeLimit")]
    SizeLimit,

    [JsonStringEnumMemberName("countLimit")]
    CountLimit,

    /// <summary>The connection between the command and the agent was closed, or went silent.</summary>
    [JsonStringEnumMemberName("disconnected")]
    Disconnected,

    [JsonStringEnumMemberName("failed")]
    Failed,
}

internal sealed class CaptureEvents : FeatureEvents
{
    public override string StreamKind => CaptureEvent.StreamKind;

    public override void AddNodeEvents(EventCatalog.Builder events) => events
        .AddObserved("capture-started/1", CaptureEventJson.Default.CaptureStarted)
        .AddObserved("capture-ended/1", CaptureEventJson.Default.CaptureEnded);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(CaptureStarted))]
[JsonSerializable(typeof(CaptureEnded))]
internal sealed partial class CaptureEventJson : JsonSerializerContext;
