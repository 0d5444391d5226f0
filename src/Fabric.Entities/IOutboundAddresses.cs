using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The part of the state of a feature that gives pods another source address than their node's when they leave the cluster.</summary>
public interface IOutboundAddresses : IStateSlice
{
    /// <param name="pod">NAMESPACE/NAME.</param>
    /// <returns>Null if the pod leaves under its node's address.</returns>
    IpAddress? AddressOf(string pod, bool isV6);

    /// <summary>The addresses that a node holds, each with its owner's kind and name.</summary>
    IEnumerable<(IpAddress Address, string Owner)> HeldBy(NodeName node);
}
