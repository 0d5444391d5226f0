using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>One end of a connection: a pod interface during its lifetime, or any other address.</summary>
/// <param name="Node">The pod's node, or the node that has the address; null outside the cluster.</param>
/// <param name="Pod">NAMESPACE/NAME; null if the address is not a pod's.</param>
/// <param name="Network">Null for the default network.</param>
public sealed record ConnectionEnd(NodeName? Node, string? Pod, ImmutableArray<IpAddress> Addresses, Period Period, NetworkName? Network = null)
{
    [JsonIgnore]
    public string? Namespace => Pod?.Split('/')[0];

    /// <summary>Whether it is a node's own network, which all its hostNetwork pods share.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsHost { get; init; }

    /// <summary>NAMESPACE/NAME of the hostNetwork pod that it stands for.</summary>
    public string? HostPod { get; init; }

    /// <inheritdoc cref="TrafficEnd.Created"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? Created { get; init; }

    /// <summary>A hostNetwork pod is found by its name, but rules and flow records know it only as its node.</summary>
    public ConnectionEnd AsSeenByRules() => IsHost && Pod is not null ? this with { Pod = null, HostPod = Pod } : this;

    public override string ToString() => Pod ?? HostPod ?? (IsHost ? $"node {Node}" : $"{Addresses[0]}");
}

public sealed record PodList(ImmutableArray<ConnectionEnd> Pods, ImmutableArray<ConnectionEnd>? HostPods = null);

/// <summary>A node's own addresses.</summary>
public sealed record AddressList(ImmutableArray<IpAddress> Addresses);

/// <summary>What happened on a node in a time range, apart from its traffic.</summary>
/// <param name="LabeledPods">The pods with their latest labels.</param>
/// <param name="Scans">The listening ports of pods that refused a connection.</param>
public sealed record NodeEvidence(ImmutableArray<ConnectionEnd> Pods, [property: JsonPropertyName("labels")] ImmutableArray<RecordedPod> LabeledPods,
    ImmutableArray<NodeFault> Faults, ImmutableArray<ObjectChange> Changes, ImmutableArray<ListenerScan> Scans) : NodeAnswer
{
    public static NodeEvidence Empty { get; } = new([], [], [], [], []);

    /// <summary>The successive states of the node's Pods, oldest first.</summary>
    public ImmutableArray<PodRecord> PodStates { get => field.IsDefault ? [] : field; init; }

    /// <summary>The errors of the node's and its pods' network stacks.</summary>
    public ImmutableArray<NetworkError> Errors { get => field.IsDefault ? [] : field; init; }

    public ImmutableArray<RouteScan> Routes { get => field.IsDefault ? [] : field; init; }

    public ImmutableArray<LagRecord> Lags { get => field.IsDefault ? [] : field; init; }

    /// <summary>Oldest first.</summary>
    public ImmutableArray<RouteConflictRecord> RouteConflicts { get => field.IsDefault ? [] : field; init; }

    public ImmutableArray<HostChange> HostChanges { get => field.IsDefault ? [] : field; init; }

    public ImmutableArray<PathLoss> PathLosses { get => field.IsDefault ? [] : field; init; }

    public ImmutableArray<FirewallDrop> FirewallDrops { get => field.IsDefault ? [] : field; init; }

    /// <inheritdoc cref="EvidenceRecorded.BridgeDrops"/>
    public ImmutableArray<NetworkError> BridgeDrops { get => field.IsDefault ? [] : field; init; }

    public ImmutableArray<RefusedPod> RefusedPods { get => field.IsDefault ? [] : field; init; }

    /// <summary>The latest record of the pod NAMESPACE/NAME; null if there is none.</summary>
    public RecordedPod? FindPod(string? key) => LabeledPods.Where(pod => $"{pod.Namespace}/{pod.Name}" == key).MaxBy(pod => pod.Last);
}

/// <summary>The connection attempts in one node's flow records.</summary>
public sealed record NodeAttempts(bool HasRecords, ImmutableArray<FlowAttempts> Flows) : NodeAnswer
{
    /// <summary>In a query for failures only, whether the node has also recorded a fault of its own or of a path.</summary>
    public bool HasFaults { get; init; }

    /// <summary>Why the flow records could not be read. Known only to the process that read them.</summary>
    [JsonIgnore]
    public Actors.JournalException? Failure { get; init; }
}

/// <summary>The flow records that tell which pods and Services a namespace has had connections with.</summary>
public sealed record ContactList(ImmutableArray<TrafficRecord> Records);

/// <summary>The addresses that a node's pods got for a domain name.</summary>
public sealed record ResolvedName(ImmutableArray<ResolvedAddress> Answers);

/// <param name="Pod">NAMESPACE/NAME.</param>
/// <param name="Period">From the first answer with the address until its expiry. The newest answers stay open-ended, because a pod may keep using them.</param>
/// <param name="PodCreated">See <see cref="TrafficEnd.Created"/>.</param>
public sealed record ResolvedAddress(string Pod, IpAddress Address, Period Period, DateTimeOffset? PodCreated = null);

/// <summary>The nodes that prefixes were routed to since the start of the range.</summary>
public sealed record PrefixList(ImmutableArray<PrefixOwner> Owners);
