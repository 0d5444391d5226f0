using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>The history server's routes (docs/reference/admin-api.md). Agents forward those that read it, under the same paths.</summary>
/// <remarks>A segment is a file with up to an hour of a node's history, which the node's agent uploads.</remarks>
public static class ArchiveRoutes
{
    public const int DefaultPort = 9445;

    public const string Nodes = "/v1/history/nodes", Segments = "/v1/history/segments", Segment = "/v1/history/segment", Index = "/v1/history/index";

    /// <summary>Returns where a node's next upload begins. Only the uploader uses it.</summary>
    public const string Position = "/v1/history/position";

    /// <summary>Returns the time from which a node's own files are complete. Only agents serve it.</summary>
    public const string HistoryStart = "/v1/history/horizon";

    /// <summary>The header in which an agent names its own node. Its token proves that.</summary>
    public const string ReaderHeader = "Fabric-Reader";

    public static string RangeQuery(DateTimeOffset? since, DateTimeOffset? until) =>
        string.Join('&', new[] { (Name: "since", Time: since), (Name: "until", Time: until) }
            .Where(bound => bound.Time is not null).Select(bound => $"{bound.Name}={Rfc3339TimeConverter.Text(bound.Time!.Value)}"));
}

/// <summary>Where a node's next upload begins.</summary>
/// <param name="Last">Its newest intact segment, without pods and addresses; null if there is none.</param>
/// <param name="AcceptsSince">The retention limit: older data would be deleted immediately.</param>
public sealed record UploadPosition(SegmentHeader? Last, DateTimeOffset AcceptsSince);

/// <summary>The server's answer to an upload.</summary>
/// <param name="Faults">The server's own problems, which the agents report because the server has no status of its own.</param>
public sealed record UploadReceipt(ImmutableArray<ServerFault> Faults);

/// <param name="Reason">The reason of a status condition, such as <c>RetentionFailed</c>.</param>
public sealed record ServerFault(string Reason, string Message);

/// <summary>The nodes that have segments in a time range, or that match a search.</summary>
/// <param name="Hours">The first and last hour of each node whose segments begin later or end earlier than another's. Not set for a search.</param>
public sealed record NodeList(ImmutableArray<NodeName> Nodes, ImmutableArray<NodeHours>? Hours = null);

/// <summary>The hours of a range in which a node has segments.</summary>
/// <param name="First">Null if no node has an earlier hour. Likewise, <paramref name="Last"/> is null if none has a later one.</param>
public sealed record NodeHours(NodeName Node, DateTimeOffset? First, DateTimeOffset? Last);

/// <summary>A node's segments in the hours of a time range.</summary>
/// <param name="Segments">Oldest first, without those that another one covers.</param>
/// <param name="Identity">Taken from the newest intact segment.</param>
public sealed record SegmentList(ImmutableArray<StoredSegment> Segments, NodeIdentity? Identity);

public sealed record StoredSegment(SegmentId Id, long SizeBytes);

/// <param name="Since">The time from which a node's own files are complete.</param>
public sealed record NodeHistoryStart(DateTimeOffset Since);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(UploadPosition))]
[JsonSerializable(typeof(UploadReceipt))]
[JsonSerializable(typeof(NodeList))]
[JsonSerializable(typeof(SegmentList))]
[JsonSerializable(typeof(NodeHistoryStart))]
public sealed partial class ArchiveJson : JsonSerializerContext;
