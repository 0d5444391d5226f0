using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>An address range that is already in use.</summary>
/// <param name="Purpose">Its purpose, for messages, such as <c>a cluster CIDR</c>.</param>
public sealed record UsedRange(AddressRange Range, string Text, string Purpose)
{
    public static UsedRange Of(Cidr cidr, string purpose) =>
        new(new AddressRange(cidr.Network, cidr.Last), cidr.Size == 1 ? $"{cidr.Network}" : $"{cidr}", purpose);

    public static UsedRange Of(IpAddress address, string purpose) => Of(new Cidr(address, address.Width), purpose);

    public override string ToString() => $"{Text}, {Purpose}";
}

/// <summary>A controller that assigns addresses from ranges of its own.</summary>
public interface IRangeOwner
{
    /// <summary>The entity whose state has the ranges.</summary>
    ClusterEntity Entity { get; }

    IEnumerable<UsedRange> Ranges { get; }
}

/// <summary>Gives a feature's ranges to an operator's command, which may run on any node.</summary>
public delegate IRangeOwner RangeOwnerFactory(ClusterEntities entities);

/// <summary>The addresses that a new range must not overlap.</summary>
public static class UsedRanges
{
    /// <returns>The ranges of the cluster and of all other controllers; null if they are not all known yet.</returns>
    public static async Task<List<UsedRange>?> ReadAsync(LeaderTerm term, IRangeOwner caller, CancellationToken cancellationToken)
    {
        if (term.Settings.Dependencies is { HasSynced: false })
            return null;
        var ranges = ClusterRanges(term).ToList();
        foreach (var owner in term.RangeOwners.Where(owner => owner != caller))
        {
            if (await term.LoadAsync(owner.Entity, cancellationToken) is not null)
                return null;
            ranges.AddRange(owner.Ranges);
        }
        return ranges;
    }

    private static IEnumerable<UsedRange> ClusterRanges(LeaderTerm term) =>
    [
        .. term.Entities.PodCidr.State.ClusterCidrs.Select(range => UsedRange.Of(range.Cidr, "a cluster CIDR")),
        .. term.Entities.PodCidr.State.Assigned.Values.SelectMany(
            assignment => assignment.Cidrs, (assignment, cidr) => UsedRange.Of(cidr, $"node {assignment.Node}'s pod CIDR")),
        .. ServiceRanges(term.Settings.Dependencies),
        .. term.Members.Members.Values.SelectMany(member => NodeRanges(member.Node, member.UnderlayAddresses)),
        .. (term.Nodes?.Snapshot()?.Values ?? []).SelectMany(node => NodeRanges(node.Node, node.Addresses)),
        .. term.Members.Members.Keys.SelectMany(node => NodeRanges(node, term.Interfaces.AddressesOf(node))),
    ];

    public static IEnumerable<UsedRange> ServiceRanges(INodeDependencies? dependencies) =>
        (dependencies?.ServiceCidrs ?? []).Select(cidr => UsedRange.Of(cidr, "the Services' CIDR"));

    public static IEnumerable<UsedRange> EssentialAddresses(INodeDependencies? dependencies) =>
        dependencies?.Essential.Select(entry => UsedRange.Of(entry.Key, entry.Value)) ?? [];

    public static IEnumerable<UsedRange> NodeRanges(NodeName node, IEnumerable<IpAddress> addresses) =>
        addresses.Select(address => UsedRange.Of(address, $"node {node}'s address"));
}
