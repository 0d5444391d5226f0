using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Finds the addresses that a node may keep while it is cut off, because no other node may take them over.</summary>
internal static class UncontestedAddresses
{
    /// <param name="state">The last assignments that the node has received.</param>
    public static IEnumerable<IpAddress> Of(AddressAssignments.State state, NodeName node)
    {
        // A node that has failed, is joining or is drained can become eligible again at any time.
        var otherCandidates = state.Nodes.Union(state.Ineligible.Where(b => b.Value != AddressCandidates.ExcludeLabelReason).Select(b => b.Key)).Remove(node);
        // An address's candidates change when endpoints move. If several nodes are unreachable, this node is probably isolated, and its list stale.
        return otherCandidates.Count > 1 ? [] : state.AddressesOn(node).Where(address => !otherCandidates.Any(state.ByAddress[address].IsCandidate));
    }
}
