using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The part of a Network object that the cluster needs.</summary>
/// <param name="ObjectUid">Another object of the same name has another one.</param>
/// <param name="Generation">Changes with the spec.</param>
/// <param name="IsDeleted">Somebody has deleted it, and it stays until its finalizers are gone.</param>
/// <param name="IsKept">It has Fabric's finalizer, so no deletion goes unseen.</param>
/// <param name="ShownVni">The VNI in its status: that network is this object's.</param>
public sealed record NetworkObservation(
    NetworkName Name,
    string ObjectUid,
    string ResourceVersion,
    long Generation,
    bool IsDeleted,
    bool IsKept,
    NetworkWish Wish,
    Vni? ShownVni)
{
    /// <summary>The object as events name it.</summary>
    public ObjectRef Ref { get; init; } = new("Network", "", Name.Value, ObjectUid, ResourceVersion);
}

/// <summary>What a Network object's spec asks for.</summary>
/// <param name="Vni">Null: the next VNI that was never given.</param>
/// <param name="Subnets">In the order of their addresses.</param>
/// <param name="Fault">Why the spec can't be read, naming the field; null if it can.</param>
public sealed record NetworkWish(Vni? Vni, ImmutableArray<NetworkSubnet> Subnets, string? Fault = null)
{
    public NetworkRouting Routing { get; init; }

    /// <summary>Whether a network is just what the spec asks for.</summary>
    public bool Matches(VirtualNetworks.Network network) =>
        Fault is null && (Vni is null || Vni == network.Vni) && Subnets.SequenceEqual(network.Subnets) && network.Is(Routing);
}
