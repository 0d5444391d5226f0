using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>One port of a Service in one address family, as a node serves it. A Service with two ports and both families has four.</summary>
/// <remarks>Of all frontends of a node, no two have the same address, protocol and port, nor the same family, protocol and node port.</remarks>
/// <param name="Id">
/// 1 to <see cref="MaxId"/>. Flows and groups contain it, so a frontend keeps it for its lifetime, across restarts and changes. A released id is reused last.
/// </param>
/// <param name="Name">The Service's name.</param>
/// <param name="PortName">Empty if the Service's only port has none.</param>
/// <param name="Protocol">The IP protocol: <see cref="PortRange.Tcp"/>, <see cref="PortRange.Udp"/> or <see cref="PortRange.Sctp"/>.</param>
/// <param name="Port">The port at each of the <paramref name="Addresses"/>.</param>
/// <param name="Addresses">All of one family; the ClusterIP first.</param>
/// <param name="NodePort">The port at the node's own addresses; 0: none.</param>
/// <param name="Endpoints">Sorted by address and port, without duplicates.</param>
public sealed record ServiceFrontend(
    uint Id,
    [property: Redact(Sensitive.Namespace)] string Namespace,
    [property: Redact(Sensitive.Service)] string Name,
    [property: Redact(Sensitive.Port)] string PortName,
    byte Protocol,
    ushort Port,
    ImmutableArray<ServiceAddress> Addresses,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] ushort NodePort,
    ImmutableArray<ServiceEndpoint> Endpoints)
{
    /// <summary>If there are more endpoints, the node's own are used first, then those with the lowest addresses.</summary>
    public const int MaxEndpoints = 10_000;

    /// <summary>20 bits, which leaves room for other fields in a 32-bit register or group id.</summary>
    public const uint MaxId = (1 << 20) - 1;

    /// <summary>
    /// The session affinity timeout in seconds since a client's last connection: 1 to 86,400; 0: no affinity. A client is identified by its source address.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int AffinitySeconds { get; init; }

    /// <summary>The traffic policy for connections to the <see cref="ServiceAddressKind.Cluster"/> address.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TrafficPolicy InternalPolicy { get; init; }

    /// <summary>
    /// The traffic policy for external connections to the other addresses and to the node port. Connections from pods and nodes use
    /// <see cref="TrafficPolicy.Cluster"/>, as if they had gone out to a load balancer and come back.
    /// </summary>
    /// <remarks>With <see cref="TrafficPolicy.Local"/> the server sees the client's own address.</remarks>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TrafficPolicy ExternalPolicy { get; init; }

    /// <summary>The CIDRs that may reach the <see cref="ServiceAddressKind.LoadBalancer"/> addresses; null: all; empty: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<Cidr>? SourceRanges { get; init; }

    /// <summary>
    /// The node port on which load balancers check by HTTP whether the node has ready endpoints; 0: none. It is the same for all ports of a Service.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ushort HealthCheckNodePort { get; init; }

    /// <summary>True if <see cref="Endpoints"/> is empty only because the traffic policy Local excludes the endpoints on other nodes.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasOnlyRemoteEndpoints { get; init; }

    /// <summary>
    /// The ready endpoints that topology hints exclude from <see cref="Endpoints"/>; null if there are none. Only for a node port with the external traffic
    /// policy Local, at which a pod may still ask for their node.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<ServiceEndpoint>? HintedAway { get; init; }

    [JsonIgnore]
    public bool IsV6 => Addresses[0].Address.IsV6;

    /// <summary>The endpoints for connections under a policy.</summary>
    public IEnumerable<ServiceEndpoint> EndpointsFor(TrafficPolicy policy) =>
        Endpoints.Where(e => policy == TrafficPolicy.Local ? e.IsLocal : e.IsForCluster);

    /// <summary>Whether connections that get no endpoint are dropped instead of refused, so that the client's retry can reach another node.</summary>
    public bool DropsWithoutEndpoints(TrafficPolicy policy) => policy == TrafficPolicy.Local && (HasOnlyRemoteEndpoints || !Endpoints.IsEmpty);

    // ImmutableArray compares by reference, but this record needs value equality.
    public bool Equals(ServiceFrontend? other) => ReferenceEquals(this, other) || EqualsExceptEndpoints(other) && Endpoints.SequenceEqual(other!.Endpoints);

    /// <summary>Whether the two differ in nothing but <see cref="Endpoints"/>.</summary>
    public bool EqualsExceptEndpoints(ServiceFrontend? other) => other is not null
        && (Id, Namespace, Name, PortName) == (other.Id, other.Namespace, other.Name, other.PortName)
        && (Protocol, Port, NodePort, HasOnlyRemoteEndpoints) == (other.Protocol, other.Port, other.NodePort, other.HasOnlyRemoteEndpoints)
        && (AffinitySeconds, InternalPolicy, ExternalPolicy, HealthCheckNodePort, SourceRanges is null)
            == (other.AffinitySeconds, other.InternalPolicy, other.ExternalPolicy, other.HealthCheckNodePort, other.SourceRanges is null)
        && Addresses.SequenceEqual(other.Addresses) && (SourceRanges ?? []).SequenceEqual(other.SourceRanges ?? [])
        && (HintedAway ?? []).SequenceEqual(other.HintedAway ?? []);

    public override int GetHashCode() => HashCode.Combine(Id, Port, Endpoints.Length);

    /// <summary><c>shop/web:http</c>, as kube-proxy names it.</summary>
    public override string ToString() => PortName.Length == 0 ? $"{Namespace}/{Name}" : $"{Namespace}/{Name}:{PortName}";

    /// <summary>The internal address and port to which the host translates this frontend's connections, so that they enter the bridge.</summary>
    /// <param name="isRestricted">Whether the connections must match <see cref="SourceRanges"/>.</param>
    public ServicePortal Portal(bool isRestricted = false) => ServicePortal.Of(Id, IsV6, isRestricted);
}

/// <summary>Which of a Service's endpoints receive connections.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<TrafficPolicy>))]
public enum TrafficPolicy : byte
{
    /// <summary>All endpoints in the cluster, or the nearest if the Service prefers them.</summary>
    [JsonStringEnumMemberName("cluster")]
    Cluster,

    /// <summary>Only the endpoints on this node.</summary>
    [JsonStringEnumMemberName("local")]
    Local,
}
