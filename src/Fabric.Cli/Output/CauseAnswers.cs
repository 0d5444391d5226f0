using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>What <c>fabric explain flow</c> found.</summary>
internal sealed record FlowsExplained(
    string Asked, ImmutableArray<FlowFinding> Flows, int Others, string? Remark, CauseLink? Drift, AsOfAnswer? AsOf) : IMomentAnswer;

/// <summary>What <c>fabric explain port</c> found.</summary>
internal sealed record PortsExplained(string Asked, ImmutableArray<PortFinding> Ports, AsOfAnswer? AsOf) : IMomentAnswer;

/// <summary>What <c>fabric explain ip</c> found.</summary>
internal sealed record AddressExplained(IpAddress Address, ImmutableArray<AddressFinding> Findings, AsOfAnswer? AsOf) : IMomentAnswer;

/// <summary>The owners of an address over time.</summary>
internal sealed record AddressHeld(IpAddress Address, ImmutableArray<AddressHolding> Holders, AsOfAnswer? AsOf) : IMomentAnswer;

/// <summary>The attempts to attach and detach a pod's interfaces.</summary>
internal sealed record TimelineShown(string Asked, ImmutableArray<TimelineRun> Runs, AsOfAnswer? AsOf) : IMomentAnswer;
