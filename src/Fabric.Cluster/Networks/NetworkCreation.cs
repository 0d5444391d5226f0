using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.VirtualNetworks;

namespace Fabric.Cluster;

/// <summary>Validates a new virtual network, and assigns its VNI.</summary>
internal static class NetworkCreation
{
    public static Decision Create(State state, Command.Create create)
    {
        var name = create.Network;
        if (name.Value == VtepMesh.DefaultNetwork || create.ReservedNames.Contains(name.Value, StringComparer.Ordinal))
            return Decision.Reject(RejectionCode.NetworkInvalid, $"'{name}' is the default network, which every cluster has: choose another name");
        if (Find(state, name) is { } existing)
        {
            return existing.Subnets.SequenceEqual(create.Subnets) && (create.Vni is null || create.Vni == existing.Vni) && existing.Satisfies(create.Routing)
                ? Decision.AcceptAndReply(new Reply.Created(existing.Vni))
                : Decision.Reject(RejectionCode.NetworkExists,
                    $"network {name} exists with {existing.Describe()}; a network is immutable");
        }
        if (Validate(create.Subnets) is { } fault)
            return Decision.Reject(RejectionCode.NetworkInvalid, $"network {name}: {fault}");
        var overlapping = create.Routing == NetworkRouting.Isolated ? null : state.FindRoutedOverlap(name, create.Subnets);
        if (overlapping is not null && create.Routing == NetworkRouting.Routed)
        {
            return Decision.Reject(RejectionCode.NetworkInvalid, $"network {name} can't be routed, because its subnets overlap those of network "
                + $"{overlapping.Name}, {string.Join(", ", overlapping.Subnets.Select(s => s.Cidr))}: choose others, or make it isolated");
        }
        if (create.Vni is { } chosen)
        {
            if (chosen == Vni.Bfd)
                return Decision.Reject(RejectionCode.VniInUse, $"VNI {chosen} is reserved for BFD: choose another VNI, or omit it");
            if (chosen.IsReserved)
            {
                return Decision.Reject(RejectionCode.VniInUse,
                    $"VNI {chosen} is reserved for Fabric's own packets (VNIs {Vni.FirstReserved} to {Vni.LastReserved}): choose another VNI, or omit it");
            }
            if (chosen == create.DefaultVni)
                return Decision.Reject(RejectionCode.VniInUse, $"VNI {chosen} is the default network's: choose another VNI, or omit it");
            if (state.Networks.Values.FirstOrDefault(n => n.Vni == chosen) is { } other)
                return Decision.Reject(RejectionCode.VniInUse, $"VNI {chosen} is network {other.Name}'s: choose another VNI, or omit it");
            return Accept(chosen, isChosen: true);
        }
        // Automatic VNIs are never reused, so that packets from a node that missed a network's deletion reach no other network.
        var next = Math.Max(FirstVni, state.LastVni + 1);
        while (next < Vni.Bfd.Value && (next == create.DefaultVni.Value || new Vni(next).IsReserved || state.ChosenVnis.Contains(new Vni(next))))
            next++;
        return next >= Vni.Bfd.Value
            ? Decision.Reject(RejectionCode.VnisExhausted,
                $"every VNI from {FirstVni} to {Vni.Bfd.Value - 1} has been assigned before: specify a VNI that is no longer in use")
            : Accept(new Vni(next), isChosen: false);

        Decision Accept(Vni vni, bool isChosen) => Decision.AcceptAndReply(
            new Reply.Created(vni), new VirtualNetworkEvent.NetworkCreated(
                name, vni, isChosen, create.Subnets, create.Routing != NetworkRouting.Isolated && overlapping is null, IsRestricted: true));
    }

    /// <summary>What is wrong with a network's subnets, or null.</summary>
    private static string? Validate(ImmutableArray<NetworkSubnet> subnets)
    {
        if (subnets.Length == 0)
            return "it needs a subnet";
        if (subnets.GroupBy(s => s.Cidr.IsV6).FirstOrDefault(g => g.Count() > 1) is { } sameFamily)
            return $"it can have only one subnet per IP family, not {string.Join(" and ", sameFamily.Select(s => s.Cidr))}";
        return subnets.Select(SubnetRules.Validate).FirstOrDefault(f => f is not null);
    }
}
