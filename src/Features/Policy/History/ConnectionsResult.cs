using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary><c>/v1/connections</c>: the connections allowed in the last day, from a node's flow records.</summary>
/// <param name="Since">The start of the recording; null if no connection has been seen yet.</param>
/// <param name="Fault">Why connections may be missing; null if none are.</param>
/// <param name="Omitted">How many older connections are not in this result.</param>
/// <param name="Pods">The node's pods with an address on the pod network, including deleted ones.</param>
/// <param name="Connections">The newest first.</param>
public sealed record ConnectionsResult(
    DateTimeOffset At,
    NodeName Node,
    DateTimeOffset? Since,
    string? Fault,
    [property: JsonPropertyName("leftOut")] int Omitted,
    ImmutableArray<RecordedPod> Pods,
    ImmutableArray<RecordedConnection> Connections)
{
    /// <summary>How far back the connections reach.</summary>
    public static TimeSpan Period { get; } = TimeSpan.FromDays(1);

    /// <summary>The ranges of ClusterIPs; null if the node does not know them.</summary>
    public ImmutableArray<Cidr>? ServiceCidrs { get; init; }
}

/// <summary>All connections between the same two addresses to the same port.</summary>
/// <param name="Network">The virtual network; null: the default one.</param>
/// <param name="Protocol">The IP protocol's number.</param>
/// <param name="Port">The destination's port; 0 for a protocol without ports.</param>
/// <param name="Open">Whether such a connection is open now.</param>
public sealed record RecordedConnection(
    NetworkName? Network, IpAddress Source, IpAddress Target, byte Protocol, ushort Port, DateTimeOffset First, DateTimeOffset Last, bool Open)
{
    /// <summary>The names that the source had resolved to the target's address; null if none is known.</summary>
    [Redact(Sensitive.Domain)]
    public ImmutableArray<string>? Domains { get; init; }

    /// <summary>Those of <see cref="Domains"/> that the source queried, if there are several. The others are aliases.</summary>
    [Redact(Sensitive.Domain)]
    [JsonPropertyName("questions")]
    public ImmutableArray<string>? QueriedNames { get; init; }

    /// <summary>The LoadBalancer IP that <see cref="Domains"/> resolved to, if the target is one of its endpoints.</summary>
    public IpAddress? ResolvedAddress { get; init; }
}

/// <summary>A pod as policies saw it, and the time during which it existed.</summary>
/// <param name="Addresses">On the default network.</param>
/// <param name="Attachments">Addresses on secondary networks, by the network attachments' <c>namespace/name</c>.</param>
public sealed record RecordedPod(
    [property: Redact(Sensitive.Namespace)] string Namespace,
    [property: Redact(Sensitive.Pod)] string Name,
    [property: Redact(Sensitive.Label, Keys = Sensitive.Identifier)] ImmutableSortedDictionary<string, string> Labels,
    ImmutableArray<IpAddress> Addresses,
    ImmutableSortedDictionary<string, ImmutableArray<IpAddress>> Attachments,
    ImmutableArray<RecordedPort> Ports,
    DateTimeOffset First,
    DateTimeOffset Last)
{
    /// <inheritdoc cref="TrafficEnd.Created"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? Created { get; init; }
}

/// <summary>A container port that has a name.</summary>
public sealed record RecordedPort(string Name, PortRange Port);
