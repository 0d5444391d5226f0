using System.Collections.Immutable;
using System.Globalization;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>A PodIPPool object with its parsed spec.</summary>
/// <param name="Pool">Null if the spec is invalid.</param>
/// <param name="Fault">Names the invalid field.</param>
internal sealed record ObservedPool(PodIPPoolObject Object, IpPool? Pool, string? Fault)
{
    /// <summary>Null if the selectors are invalid.</summary>
    public PoolSelection? Selection { get; private init; }

    public string Name => Object.Metadata.Name!;

    public bool IsDeleting => Object.Metadata.DeletionTimestamp is not null;

    /// <summary>Whether the leader has confirmed the deletion. Until then, it may be that of the CRD, after which the pool stays in effect.</summary>
    public bool IsClosed => IsDeleting && Ready?.Reason == ReadyCondition.InUse;

    /// <summary>Null until the leader has seen this spec.</summary>
    public ReadyCondition? Ready => Object.Status?.ObservedGeneration == Object.Metadata.Generation ? ReadyCondition.Find(Object.Status?.Conditions) : null;

    /// <summary>Why the spec does not take effect; null if it has, or still may.</summary>
    public string? Rejection => Fault ?? (Ready is { IsRejection: true } ready ? ready.Message : null);

    public static ObservedPool Of(PodIPPoolObject pool)
    {
        var (spec, selection) = (pool.Spec ?? new PodIPPoolSpec(), (PoolSelection?)null);
        try
        {
            selection = new PoolSelection(Selector(spec.NamespaceSelector, "namespace"), Selector(spec.PodSelector, "pod"), Selector(spec.NodeSelector, "node"),
                spec.AutoAssign ?? true, spec.Overflow ?? false, spec.Priority ?? 0);
            var allocation = AllocationOf(spec);
            var parsed = new IpPool(pool.Metadata.Name!, allocation, SubnetsOf(spec, allocation), selection, spec.Masquerade ?? true);
            return new ObservedPool(pool, parsed, null) { Selection = selection };
        }
        catch (FormatException e)
        {
            return new ObservedPool(pool, null, e.Message) { Selection = selection };
        }
    }

    private static string Selector(ObjectSelector? selector, string kind) => SelectorText.Write(selector ?? new ObjectSelector(), $"spec.{kind}Selector");

    private static PoolAllocation AllocationOf(PodIPPoolSpec spec) => spec.Allocation switch
    {
        null or nameof(PoolAllocation.Blocks) => PoolAllocation.Blocks,
        nameof(PoolAllocation.Persistent) when spec.Overflow != true => PoolAllocation.Persistent,
        nameof(PoolAllocation.Persistent) => throw new FormatException("spec.overflow needs spec.allocation Blocks"),
        var other => throw new FormatException($"spec.allocation must be Blocks or Persistent, not '{other}'"),
    };

    private static ImmutableArray<NetworkSubnet> SubnetsOf(PodIPPoolSpec spec, PoolAllocation allocation)
    {
        ImmutableArray<NetworkSubnet> subnets = [];
        foreach (var (index, entry) in (spec.Subnets ?? []).Index())
        {
            var path = string.Create(CultureInfo.InvariantCulture, $"spec.subnets[{index}]");
            var subnet = SubnetOf(entry, allocation, path);
            if (subnets.FirstOrDefault(other => other.Cidr.Overlaps(subnet.Cidr)) is { } earlier)
                throw new FormatException($"{path}: {subnet.Cidr} overlaps {earlier.Cidr} of the same pool: choose another subnet");
            subnets = subnets.Add(subnet);
        }
        return subnets.IsEmpty ? throw new FormatException("spec.subnets is empty: add a subnet") : subnets;
    }

    private static NetworkSubnet SubnetOf(PodIPPoolSubnet entry, PoolAllocation allocation, string path)
    {
        if (!Cidr.TryParse(entry.Cidr, CultureInfo.InvariantCulture, out var cidr))
            throw new FormatException($"{path}.cidr must be a CIDR whose host bits are zero, such as 10.60.0.0/22, not '{entry.Cidr}'");
        var longest = cidr.Network.Width - 2;
        if (cidr.PrefixLength > longest)
            throw new FormatException($"{path}: {cidr} has no addresses besides its network and gateway addresses: use a /{longest} or a larger subnet");
        if (allocation == PoolAllocation.Persistent && entry.BlockPrefixLength is not null)
            throw new FormatException($"{path}.blockPrefixLength needs spec.allocation Blocks: remove it");
        // Every node with a pod needs a block, so even a small subnet gets 16 of them.
        var length = entry.BlockPrefixLength ?? Math.Clamp(cidr.PrefixLength + 4, VirtualNetworks.DefaultBlockPrefixLength(cidr), longest);
        var subnet = new NetworkSubnet(cidr, cidr.At(1), [], length);
        return SubnetRules.Validate(subnet) is { } fault ? throw new FormatException($"{path}: {fault}") : subnet;
    }
}
