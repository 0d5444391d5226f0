using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary>A pod that forwards traffic on a virtual network, as a hop of a service function chain.</summary>
/// <param name="Chain">The NetworkChaining object that defines the chain, as NAMESPACE/NAME.</param>
/// <param name="Pod">The pod, as NAMESPACE/NAME.</param>
/// <param name="Node">The pod's node.</param>
/// <param name="Mac">The hardware address of its interface on the network. Frames to it are for the pod, whatever their IP destination.</param>
/// <param name="Address">Its address on the network.</param>
/// <param name="Sources">The source addresses that the pod may use on this network, besides its own.</param>
public sealed record TransitPod(string Chain, string Pod, NodeName Node, MacAddress Mac, IpAddress Address, ImmutableArray<Cidr> Sources)
{
    // Records compare immutable arrays by reference.
    public bool Equals(TransitPod? other) => other is not null && Chain == other.Chain && Pod == other.Pod && Node == other.Node
        && Mac == other.Mac && Address == other.Address && Sources.SequenceEqual(other.Sources);

    public override int GetHashCode() => HashCode.Combine(Chain, Pod, Node, Mac, Address, Sources.Length);

    public override string ToString() => $"{Pod} ({Address}, chain {Chain})";
}
