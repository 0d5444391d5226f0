using Fabric.Messages;
using static Fabric.Cluster.VirtualNetworks;

namespace Fabric.Cluster;

/// <summary>Merges the virtual networks in a node's replica with those in a cluster store that has lost events, including their allocated addresses.</summary>
internal static class NetworkMerge
{
    public static State Merge(StateMerge<State> merge)
    {
        var networks = merge.MergeEntries(s => s.Networks, network => [network.Vni], (kept, lost) => lost.Nodes().IsEmpty ? null
            : $"VNI {kept.Vni} was assigned to network {kept.Name} and to network {lost.Name}; {kept.Name} keeps it: recreate {lost.Name} and its pods");
        foreach (var network in networks.Values)
        {
            var empty = network with { Allocations = network.Allocations.Clear(), Quarantined = network.Quarantined.Clear(), Claims = network.Claims.Clear() };
            networks = networks.SetItem(network.Name, Merge(merge.Select(s => Find(s, network.Name) is { } found && IsSame(found, network) ? found : empty)));
            if (Find(merge.Stored, network.Name) is { } other && !IsSame(other, network) && other != Find(merge.Base, network.Name) && !other.Nodes().IsEmpty)
            {
                merge.Conflicts.Add($"network {network.Name} was created with {network.Describe()}, and again with {other.Describe()}; "
                    + $"the first definition is kept: recreate its pods on {AddressSpace.ListNodes(other.Nodes())}");
            }
        }

        var (replica, stored) = (merge.Replica, merge.Stored);
        return new State(networks, Math.Max(replica.LastVni, stored.LastVni), replica.ChosenVnis.Union(stored.ChosenVnis),
            replica.Deleted.Union(stored.Deleted).Except(networks.Values.Select(n => new DeletedNetwork(n.Name, n.Vni))));
    }

    private static bool IsSame(Network a, Network b) => a.Describe() == b.Describe();

    private static Network Merge(StateMerge<Network> merge)
    {
        var name = merge.Replica.Name;
        var allocations = merge.MergeEntries(n => n.Allocations, allocation => [.. allocation.Blocks],
            (kept, lost) => Conflict(string.Join(", ", kept.Blocks.Intersect(lost.Blocks)), kept.Node, lost.Node));
        var claims = merge.MergeEntries(n => n.Claims);
        foreach (var (address, claim) in claims)
        {
            if (allocations.Values.FirstOrDefault(h => h.Uid != claim.Uid && h.Blocks.Any(b => b.Contains(address))) is { } owner)
            {
                claims = claims.Remove(address);
                merge.Conflicts.Add(Conflict($"{address}", owner.Node, claim.Node));
            }
            else if (merge.Stored.Claims.GetValueOrDefault(address) is { } other && other != claim && !merge.Base.Claims.ContainsKey(address))
            {
                merge.Conflicts.Add(Conflict($"{address}", claim.Node, other.Node));
            }
        }

        var quarantined = merge.MergeEntries(n => n.Quarantined).RemoveRange(allocations.Values.SelectMany(h => h.Blocks));
        return merge.Replica with
        {
            Allocations = allocations, Claims = claims, Quarantined = quarantined,
            // A state that was derived from a node's journal only assumes that the network is restricted.
            IsRestricted = merge.Stored.IsRestricted,
            KeptNamespaces = merge.Stored.KeptNamespaces?.Union(merge.Replica.KeptNamespaces ?? []) ?? merge.Replica.KeptNamespaces,
        };

        string Conflict(string addresses, NodeName kept, NodeName lost) =>
            $"{addresses} of network {name} was assigned to node {kept} and to node {lost}; {kept} keeps it: recreate the network's pods on {lost}";
    }
}
