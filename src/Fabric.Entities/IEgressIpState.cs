using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The state of a feature that gives pods an egress IP, instead of the node's address, for traffic that leaves the cluster.</summary>
public interface IEgressIpState : IStateSlice
{
    /// <param name="pod">NAMESPACE/NAME.</param>
    /// <returns>Null if the pod's traffic is masqueraded with its node's address.</returns>
    IpAddress? AddressOf(string pod, bool isV6);

    /// <summary>The egress IPs assigned to a node, each with its owner's kind and name.</summary>
    IEnumerable<(IpAddress Address, string Owner)> AssignedTo(NodeName node);
}
