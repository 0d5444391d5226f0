using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The part of a Network object that the cluster needs.</summary>
/// <param name="ObjectUid">Distinguishes the object from a recreated one of the same name.</param>
/// <param name="Generation">Changes with the spec.</param>
/// <param name="IsDeleted">Whether it has a deletion timestamp, and waits for its finalizers.</param>
/// <param name="HasFinalizer">Whether it has Fabric's finalizer, which ensures that its deletion is observed.</param>
/// <param name="StatusVni">The VNI in its status, which identifies the network that it owns.</param>
public sealed record NetworkObservation(
    NetworkName Name,
    string ObjectUid,
    string ResourceVersion,
    long Generation,
    bool IsDeleted,
    bool HasFinalizer,
    DesiredNetwork Desired,
    Vni? StatusVni)
{
    /// <summary>Identifies this object in the journal events that it causes.</summary>
    public ObjectRef Ref { get; init; } = new("Network", "", Name.Value, ObjectUid, ResourceVersion);

    public NetworkAccess Access { get; init; } = NetworkAccess.Unset;

    public DateTimeOffset? CreatedAt { get; init; }

    /// <summary>Whether the network is this object's; see <see cref="NetworkEvaluator"/>.</summary>
    public bool Owns(VirtualNetworks.Network network) => network.Name == Name && (StatusVni is null ? Desired.Matches(network) : StatusVni == network.Vni);
}

/// <summary>The parsed spec of a Network object.</summary>
/// <param name="Vni">Null selects the next VNI that was never assigned.</param>
/// <param name="Subnets">Sorted by address.</param>
/// <param name="Fault">Why the spec can't be read, naming the field; null if it can.</param>
public sealed record DesiredNetwork(Vni? Vni, ImmutableArray<NetworkSubnet> Subnets, string? Fault = null)
{
    public NetworkRouting Routing { get; init; }

    public bool Matches(VirtualNetworks.Network network) =>
        Fault is null && (Vni is null || Vni == network.Vni) && Subnets.SequenceEqual(network.Subnets) && network.Satisfies(Routing);
}
