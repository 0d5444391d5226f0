using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The result of <c>fabric explain flow</c>.</summary>
/// <param name="Asked">The query as the user typed it.</param>
/// <param name="Others">The number of additional causes whose flows match, but are omitted.</param>
/// <param name="Drift">The event that reported the flow as differing from the programmed flows.</param>
internal sealed record FlowsExplained(
    string Asked, ImmutableArray<FlowFinding> Flows, int Others, string? Remark, CauseLink? Drift, AsOfAnswer? AsOf) : IMomentAnswer;

/// <summary>The result of <c>fabric explain port</c>.</summary>
internal sealed record PortsExplained(string Asked, ImmutableArray<PortFinding> Ports, AsOfAnswer? AsOf) : IMomentAnswer;

/// <summary>The result of <c>fabric explain ip</c>.</summary>
internal sealed record AddressExplained(IpAddress Address, ImmutableArray<AddressFinding> Findings, AsOfAnswer? AsOf) : IMomentAnswer;

/// <summary>The owners of an address over time.</summary>
internal sealed record AddressHeld(IpAddress Address, ImmutableArray<AddressHolding> Holders, AsOfAnswer? AsOf) : IMomentAnswer;

/// <summary>The attempts to attach and detach a pod's interfaces.</summary>
internal sealed record TimelineShown(string Asked, ImmutableArray<TimelineRun> Runs, AsOfAnswer? AsOf) : IMomentAnswer;
