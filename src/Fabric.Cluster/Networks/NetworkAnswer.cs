using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The finalizer and status that a Network object should have.</summary>
/// <param name="IsKept">Whether the object has Fabric's finalizer. It has none once nothing is left to be done for it.</param>
/// <param name="Report">The object's status; null leaves it as it is.</param>
public sealed record NetworkAnswer(bool IsKept, NetworkReport? Report);

/// <summary>The outcome of what a Network object's spec asks for.</summary>
/// <param name="Generation">The generation of the spec that this is about.</param>
/// <param name="Vni">Null if the object has no network.</param>
/// <param name="Subnets">What the network has; empty if there is none.</param>
/// <param name="Nodes">The number of nodes that have addresses of the network.</param>
/// <param name="Reason">One word in CamelCase, for programs: docs/reference/conditions.md has them all.</param>
/// <param name="Message">For people: what is wrong and what to do.</param>
public sealed record NetworkReport(
    long Generation, Vni? Vni, ImmutableArray<Cidr> Subnets, int Nodes, bool IsReady, string Reason, string Message)
{
    // Records compare immutable arrays by reference.
    public bool Equals(NetworkReport? other) => other is not null && Generation == other.Generation && Vni == other.Vni
        && Nodes == other.Nodes && IsReady == other.IsReady && Reason == other.Reason && Message == other.Message
        && Subnets.SequenceEqual(other.Subnets);

    public override int GetHashCode() => HashCode.Combine(Generation, Vni, Nodes, IsReady, Reason, Message);
}
