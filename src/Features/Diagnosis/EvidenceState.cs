using System.Collections.Immutable;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A node's recorded Services, Pods and active faults, built from its <see cref="EvidenceRecorded"/> events.</summary>
/// <remarks><c>HasServices</c> is true if the node records Services and has all of them.</remarks>
public sealed record EvidenceState(ImmutableSortedDictionary<string, ServiceRecord> Services, ImmutableSortedDictionary<string, SliceRecord> Slices,
    ImmutableSortedDictionary<string, NodeFault> Faults, bool HasServices) : IStateSlice
{
    public ImmutableSortedDictionary<string, PodRecord> Pods { get; init; } = EmptyMap<PodRecord>();

    /// <summary>The ongoing lag, or null.</summary>
    public LagRecord? Lag { get; init; }

    /// <summary>The ongoing conflicts, or null.</summary>
    public RouteConflictRecord? RouteConflicts { get; init; }

    public static EvidenceState Empty { get; } = new(EmptyMap<ServiceRecord>(), EmptyMap<SliceRecord>(), EmptyMap<NodeFault>(), false);

    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => null;

    IStateSlice IStateSlice.Apply(IEvent e) => this;

    public EvidenceState Apply(EvidenceRecorded e) => new(
        Services.RemoveRange(e.RemovedServices).SetItems(e.Services.Select(service => KeyValuePair.Create(service.Key, service))),
        Slices.RemoveRange(e.RemovedSlices).SetItems(e.Slices.Select(slice => KeyValuePair.Create(slice.Key, slice))),
        e.Faults.Aggregate(Faults, (active, fault) => fault.To is null ? active.SetItem(fault.Key, fault) : active.Remove(fault.Key)),
        e.HasServices ?? HasServices)
    {
        Pods = (e.Pods ?? []).Aggregate(Pods, (pods, pod) => pod.IsGone ? pods.Remove(pod.Key) : pods.SetItem(pod.Key, pod)),
        Lag = e.Lags is [.., var last] ? (last.To is null ? last : null) : Lag,
        RouteConflicts = e.RouteConflicts is { Ranges.IsEmpty: true } ? null : e.RouteConflicts ?? RouteConflicts,
    };

    /// <summary>The event that builds this state from the empty state.</summary>
    public EvidenceRecorded ToEvent() => new([.. Services.Values], [], [.. Slices.Values], [], [], [.. Faults.Values], [], HasServices)
    {
        Pods = Pods.IsEmpty ? null : [.. Pods.Values],
        Lags = Lag is null ? null : [Lag],
        RouteConflicts = RouteConflicts,
    };

    private static ImmutableSortedDictionary<string, T> EmptyMap<T>() => ImmutableSortedDictionary.Create<string, T>(StringComparer.Ordinal);
}
