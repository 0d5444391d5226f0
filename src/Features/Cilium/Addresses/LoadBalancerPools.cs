using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Cilium;

/// <summary>A pool that was converted. Blocks with variables have no range.</summary>
internal sealed record ConvertedPool(SourceObject Source, IReadOnlyList<AddressRange> Ranges, ObjectSelector Services);

/// <summary>Converts CiliumLoadBalancerIPPools, each with the policies that announce its addresses on layer 2, to AddressPools.</summary>
internal sealed class LoadBalancerPools(CiliumInput input, ConversionOutput output)
{
    /// <summary>The AddressPool schema's limit.</summary>
    private const int MaxBlocks = 64;

    private readonly List<Layer2Policy> _policies = Layer2Policy.ReadAll(input, output);
    private readonly List<ConvertedPool> _pools = [];

    private bool HasBgp =>
        output.Objects.Any(o => o.Kind == "BGPAdvertisement" && o.Json["spec"]!["advertise"]!.AsArray().Any(k => $"{k}" == "LoadBalancerIP"));

    public IReadOnlyList<ConvertedPool> Convert()
    {
        // Of two pools that overlap, Cilium uses the older one.
        var sources = output.InEffect(input, SourceKinds.LoadBalancerPool, "enable-lb-ipam", byDefault: true);
        foreach (var source in sources.OrderBy(pool => pool.Json.TextAt("metadata", "creationTimestamp"), StringComparer.Ordinal))
            output.Attempt(source, () => Convert(source));
        if (_pools.Count == 0)
        {
            foreach (var policy in _policies)
                output.Note(NoteKind.LeftOut, policy.Source, null, "Fabric announces only the addresses of its pools, and none was converted.",
                    "Add the pools.");
        }
        return _pools;
    }

    private void Convert(SourceObject source)
    {
        var spec = SourceField.SpecOf(source);
        var blocks = spec["blocks"].Items().Concat(spec["cidrs"].Items()).Select(block => ReadBlock(source, block, HasFirstAndLast(spec))).ToList();
        if (blocks.Count is 0 or > MaxBlocks)
            throw spec["blocks"].Refuse($"An AddressPool has 1 to {MaxBlocks} blocks.", blocks.Count == 0 ? null : "Split the pool.");
        var ranges = blocks.Select(block => block.Range).OfType<AddressRange>().ToList();
        var overlapped = ranges.Where((range, index) => ranges.Take(index).Any(range.Overlaps)).Any() ? source
            : _pools.Find(pool => pool.Ranges.Any(range => ranges.Exists(range.Overlaps)))?.Source;
        if (overlapped is not null)
            throw spec["blocks"].Refuse($"It overlaps a block of {overlapped.Name}, so Cilium does not use it either.", "Remove the overlap.");
        var isDisabled = spec["disabled"].IsTrue();
        var (services, layer2) = Announce(source, spec["serviceSelector"].Selector() ?? Selectors.All);
        // A plain list of namespaces is easier to read than Cilium's label.
        var namespaces = services.Requirements().FirstOrDefault(r => r is { Key: CiliumServices.NamespaceLabel, Operator: "In" });
        var labels = Selectors.Of(services.Requirements().Where(r => namespaces is null || !Selectors.Of([r]).IsSameAs(Selectors.Of([namespaces]))));
        output.Add(source, AddressPoolObject.Resource.Kind, new JsonObject
        {
            ["addresses"] = blocks.Select(block => block.Text).ToJson(), ["namespaces"] = namespaces?.Values?.ToJson(),
            ["serviceSelector"] = labels.ToJson(),
            ["nodeSelector"] = layer2?.Nodes.ToJson(), ["interfaces"] = layer2?.Interfaces.ToJson(), ["autoAssign"] = isDisabled ? false : null,
        });
        if (isDisabled)
        {
            output.Note(NoteKind.ChangedMeaning, source, "spec.disabled",
                "It becomes autoAssign: false, so that Services keep their addresses. A new Service can still request one of them.");
        }
        _pools.Add(new ConvertedPool(source, ranges, services));
    }

    /// <summary>Since Cilium 1.16 the default is Yes. YAML reads Yes and No without quotes as booleans.</summary>
    private static bool HasFirstAndLast(SourceField spec) => spec["allowFirstLastIPs"].Text() switch
    {
        null => !spec["cidrs"].IsSet,
        "Yes" or "True" => true,
        "No" or "False" => false,
        _ => throw spec["allowFirstLastIPs"].Invalid("Yes or No"),
    };

    /// <summary>Fabric skips a CIDR's first address, and in IPv4 its last. Wherever Cilium differs, the block is written as a range.</summary>
    private (string Text, AddressRange? Range) ReadBlock(SourceObject source, SourceField block, bool hasFirstAndLast)
    {
        if (block["cidr"].Text() is { } text)
        {
            if (FluxVariables.AreIn(text))
            {
                if (hasFirstAndLast)
                    output.Note(NoteKind.Narrowed, source, block["cidr"].Path, "Fabric skips the first and last address of a CIDR.", FluxVariables.Remedy);
                return (text, null);
            }
            var cidr = block["cidr"].Cidr();
            if (hasFirstAndLast || cidr.Size <= 2)
                return Block(new AddressRange(cidr.Network, cidr.Last));
            var hosts = new AddressRange(cidr.At(1), cidr.At(cidr.Size - 2));
            return cidr.IsV6 ? Block(hosts) : ($"{cidr}", hosts);
        }
        var (start, stop) = (block["start"], block["stop"].Text() is null ? block["start"] : block["stop"]);
        if (FluxVariables.AreIn(start.RequiredText() + stop.Text()))
            return (start.Text() == stop.Text() ? start.RequiredText() : $"{start.Text()}-{stop.Text()}", null);
        var (first, last) = (start.Address(), stop.Address());
        return first.IsV6 == last.IsV6 && first <= last
            ? Block(new AddressRange(first, last)) : throw stop.Invalid("an address after start, of the same family");

        static (string, AddressRange?) Block(AddressRange range) => (range.Size == 1 ? $"{range.First}" : $"{range.First}-{range.Last}", range);
    }

    /// <summary>Cilium announces by Service, and Fabric by pool.</summary>
    /// <returns>The Services that may use the pool, and where it is announced; null if no policy says so.</returns>
    private (ObjectSelector Services, Layer2Policy? Layer2) Announce(SourceObject pool, ObjectSelector services)
    {
        var matching = _policies.FindAll(policy => !policy.Services.Excludes(services));
        if (matching.Count == 0)
        {
            output.Note(HasBgp ? NoteKind.Information : NoteKind.ChangedMeaning, pool, null,
                "No CiliumL2AnnouncementPolicy announces it, but in Fabric one node answers ARP and NDP for each address of a pool.",
                HasBgp ? null : "That matters only if the addresses are in a subnet of the nodes. If they must not be reachable, use another range.");
            return (services, null);
        }
        var covering = matching.FindAll(policy => policy.Services.Covers(services));
        var merged = (covering.Count > 0 ? covering : matching).Aggregate(Merge);
        foreach (var policy in matching.Where(policy => !IsIncluded(policy, merged, services)))
        {
            output.Note(NoteKind.Narrowed, policy.Source, null,
                $"A pool has one set of nodes and interfaces, and {pool.Name} gets that of {merged.Source.Name}.",
                "Give the Services of each policy a pool of their own.");
        }
        if (merged.Services.Covers(services))
            return (services, merged);
        if (HasBgp)
        {
            output.Note(NoteKind.ChangedMeaning, merged.Source, "spec.serviceSelector",
                $"Fabric answers ARP and NDP for all Services of {pool.Name}. The pool is not limited to this selector, because BGP advertises the others.");
            return (services, merged);
        }
        output.Note(NoteKind.Narrowed, merged.Source, "spec.serviceSelector",
            $"Fabric announces all Services of a pool, so {pool.Name} is limited to this selector. Other Services keep their address, but new ones get none.",
            "If such Services need an address, give them a pool outside the nodes' subnets.");
        return (Selectors.Of(services.Requirements().Concat(merged.Services.Requirements())), merged);
    }

    /// <summary>One policy that announces what both do, if there is one. Otherwise the first.</summary>
    private static Layer2Policy Merge(Layer2Policy first, Layer2Policy second) =>
        !first.Interfaces.SequenceEqual(second.Interfaces) ? first
        : first.Services.IsSameAs(second.Services) && Selectors.Union([first.Nodes, second.Nodes]) is { } nodes ? first with { Nodes = nodes }
        : first.Nodes.IsSameAs(second.Nodes) && Selectors.Union([first.Services, second.Services]) is { } services ? first with { Services = services }
        : first;

    private static bool IsIncluded(Layer2Policy policy, Layer2Policy merged, ObjectSelector poolServices) =>
        merged.Nodes.Covers(policy.Nodes) && merged.Interfaces.SequenceEqual(policy.Interfaces)
        && (merged.Services.Covers(poolServices) || merged.Services.Covers(policy.Services));
}
