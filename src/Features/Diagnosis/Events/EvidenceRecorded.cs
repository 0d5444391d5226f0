using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A batch of a node's new observations for <c>fabric why</c>.</summary>
/// <param name="Services">New and changed Services.</param>
/// <param name="Faults">The faults that began or ended.</param>
/// <param name="HasServices">Whether the node records Services from now on, and has all of them; null if that is unchanged.</param>
public sealed record EvidenceRecorded(
    ImmutableArray<ServiceRecord> Services, [property: Redact(Sensitive.Service)] ImmutableArray<string> RemovedServices,
    ImmutableArray<SliceRecord> Slices, [property: Redact(Sensitive.Service)] ImmutableArray<string> RemovedSlices,
    ImmutableArray<ObjectChange> Changes, ImmutableArray<NodeFault> Faults, ImmutableArray<ListenerScan> Scans, bool? HasServices = null) : IEvent
{
    /// <summary>New, changed and deleted Pods. Earlier versions ignore this and the following, so the event's version is the same.</summary>
    public ImmutableArray<PodRecord>? Pods { get; init; }

    public ImmutableArray<NetworkError>? Errors { get; init; }

    public ImmutableArray<RouteScan>? Routes { get; init; }

    /// <summary>The lag that began, grew or ended.</summary>
    public ImmutableArray<LagRecord>? Lags { get; init; }

    /// <summary>Null if they are unchanged.</summary>
    public RouteConflictRecord? RouteConflicts { get; init; }

    public ImmutableArray<HostChange>? HostChanges { get; init; }

    public ImmutableArray<PathLoss>? PathLosses { get; init; }

    public ImmutableArray<FirewallDrop>? FirewallDrops { get; init; }

    /// <summary>
    /// The pods' packets that the bridge can't carry. They are apart from <see cref="Errors"/>, because the last release can't read their kinds.
    /// </summary>
    public ImmutableArray<NetworkError>? BridgeDrops { get; init; }

    public ImmutableArray<RefusedPod>? RefusedPods { get; init; }

    public ImmutableArray<ProbeRecord>? Probes { get; init; }

    public static EvidenceRecorded Empty { get; } = new([], [], [], [], [], [], []);

    public string Describe() => this switch
    {
        { Probes: { Length: > 0 } probes } => string.Join("; ", probes),
        { Faults: [var fault, ..] } => $"{(fault.To is null ? "began" : "ended")}: {fault.Detail}",
        { Lags: [.., var lag] } => $"the node {(lag.To is null ? "lags" : "has caught up")} with changes of {DiagnosisText.List(lag.Kinds)}",
        { RouteConflicts.Ranges: [var range, ..] } => $"{range.Culprit} diverts the packets of {range.Addresses}",
        { RouteConflicts: not null } => "no route diverts the packets of pods any more",
        { Changes: [var change, ..] } => $"{change}",
        { HostChanges: [var change, ..] } => $"{change}",
        { FirewallDrops: [var drop, ..] } => $"the chain {drop.Rule.Chain} of table {drop.Rule.Table} dropped a packet of {drop.Server}",
        { RefusedPods: [var pod, ..] } => $"pod {pod.Key} was refused",
        { PathLosses: [var loss, ..] } => $"{loss.Lost} of {loss.Sent} pings to {loss.Peer} were lost",
        { BridgeDrops: [var drop, ..] } => $"the bridge dropped packets from {drop.Address} to {drop.Peer}",
        { Scans: [var scan, ..] } => $"the listening ports of {scan.Pod} were read",
        { Routes: [var route, ..] } => $"the route to {route.Target} was read",
        { Pods: [var pod, ..] } => $"the status of pod {pod.Key} changed",
        { Errors: [var error, ..] } => $"the network stack of {error.Address?.ToString() ?? "the node"} reported errors",
        _ => $"{Services.Length + RemovedServices.Length} Services and {Slices.Length + RemovedSlices.Length} EndpointSlices changed",
    };
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(EvidenceRecorded))]
public sealed partial class EvidenceJson : JsonSerializerContext;
