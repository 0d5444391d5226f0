using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The result of <c>fabric explain flow</c>.</summary>
/// <param name="Query">The query as the user typed it.</param>
/// <param name="OmittedCount">Flows are grouped by their cause. This counts the further groups that match, but are omitted.</param>
/// <param name="Drift">The event that reported the flow as differing from the programmed flows.</param>
internal sealed record ExplainFlowResult(
    [property: JsonPropertyName("asked")] string Query, ImmutableArray<FlowFinding> Flows, [property: JsonPropertyName("others")] int OmittedCount,
    string? Remark, CauseLink? Drift, AsOfInfo? AsOf) : IPointInTimeResult;

/// <summary>The result of <c>fabric explain port</c>.</summary>
internal sealed record ExplainPortResult(
    [property: JsonPropertyName("asked")] string Query, ImmutableArray<PortFinding> Ports, AsOfInfo? AsOf) : IPointInTimeResult;

/// <summary>The result of <c>fabric explain ip</c>.</summary>
internal sealed record ExplainAddressResult(IpAddress Address, ImmutableArray<AddressFinding> Findings, AsOfInfo? AsOf) : IPointInTimeResult;

/// <summary>The owners of an address over time.</summary>
internal sealed record IpHistoryResult(
    IpAddress Address, [property: JsonPropertyName("holders")] ImmutableArray<AddressAllocationPeriod> Allocations, AsOfInfo? AsOf) : IPointInTimeResult;

/// <summary>The attempts to attach and detach a pod's interfaces.</summary>
internal sealed record PodTimelineResult(
    [property: JsonPropertyName("asked")] string Query, [property: JsonPropertyName("runs")] ImmutableArray<TimelineAttempt> Attempts,
    AsOfInfo? AsOf) : IPointInTimeResult;
