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
        // With several other nodes it keeps none: it is probably the isolated one, and its candidate lists, which follow the endpoints, may be stale.
        return otherCandidates.Count > 1 ? [] : state.AddressesOn(node).Where(address => !otherCandidates.Any(state.ByAddress[address].IsCandidate));
    }
}
