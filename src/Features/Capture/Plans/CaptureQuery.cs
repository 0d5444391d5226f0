using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>What the user asked to capture, with the names as they were written.</summary>
/// <param name="Source">Null for all pods of <paramref name="Namespace"/>.</param>
/// <param name="Namespace">That of unqualified names; null for all namespaces.</param>
/// <param name="TargetNamespace">Null if the target is looked up in the source's namespace.</param>
/// <param name="Port">That of the option, or of the last name.</param>
/// <param name="OnlyNodes">Empty for all that are concerned.</param>
/// <param name="UsesAllNodes">Whether all nodes take part from the start, even in a large cluster.</param>
internal sealed record CaptureQuery(string? Source, string? Target, string? Namespace, string? TargetNamespace, PacketProtocol? Protocol, ushort? Port,
    bool IncludesUnderlay, ImmutableArray<string> Interfaces, ImmutableArray<NodeName> OnlyNodes, bool UsesAllNodes);

/// <summary>A plan, and where to carry it out.</summary>
/// <param name="Subject">The resolved names and the filters, for people.</param>
/// <param name="Nodes">The nodes without which the capture is incomplete.</param>
/// <param name="StandbyNodes">Those that have nothing to capture yet, but may get a new pod.</param>
/// <param name="NameAddresses">The addresses of Services and DNS names. Unlike a pod's, a new one is only found by the next plan.</param>
/// <param name="Notes">Caveats about the names, a sentence each.</param>
internal sealed record PlannedCapture(CapturePlan Plan, string Subject, ImmutableArray<NodeName> Nodes, ImmutableArray<NodeName> StandbyNodes,
    ImmutableArray<IpAddress> NameAddresses, ImmutableArray<string> Notes);

/// <summary>A line from the planner that runs in an agent's container: a plan, or why there is none.</summary>
internal sealed record PlannerMessage(PlannedCapture? Planned = null, string? Error = null, int ExitCode = 0);
