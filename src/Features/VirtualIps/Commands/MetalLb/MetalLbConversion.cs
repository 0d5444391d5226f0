using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.CommandLine;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>
/// Turns MetalLB's objects into Fabric's. A pool that can't be converted exactly is skipped rather than made available to more Services or nodes.
/// </summary>
public sealed class MetalLbConversion(IReadOnlyCollection<JsonElement> input)
{
    public ILookup<string?, MetalLbObject> Objects { get; } = input.Select(Read).OfType<MetalLbObject>().ToLookup(o => o.Kind);

    public List<string> Warnings { get; } = [.. input.SelectMany(MetalLbFields.FindUnsupported)];

    /// <summary>Why objects were skipped.</summary>
    public List<string> Errors { get; } = [];

    /// <exception cref="CommandException">The input has no pool.</exception>
    public List<JsonObject> Run()
    {
        if (!Objects.Contains("IPAddressPool"))
        {
            throw new CommandException(ExitCode.Usage,
                "there is no IPAddressPool. MetalLB before 0.13 has a ConfigMap instead: convert that with MetalLB's configmaptocrs first");
        }
        var pools = Convert("IPAddressPool", "pool", AddressPoolObject.Resource.Kind, pool =>
            JsonSerializer.SerializeToNode(new AddressPoolObject(new ObjectMeta(), SpecOf(pool)), AddressPoolObject.Resource.Json)!["spec"]!.DeepClone());
        var converted = Objects["IPAddressPool"].Where(pool => pools.Exists(manifest => $"{manifest["metadata"]!["name"]}" == pool.Metadata?.Name)).ToList();
        return [.. pools, .. InstalledFeatures.Of<IMetalLbConverter>().SelectMany(feature => feature.Convert(this, converted))];
    }

    public List<JsonObject> Convert(string sourceKind, string noun, string kind, Func<MetalLbObject, JsonNode> specOf)
    {
        var manifests = new List<JsonObject>();
        foreach (var o in Objects[sourceKind])
        {
            try
            {
                manifests.Add(new JsonObject
                {
                    ["apiVersion"] = AddressPoolObject.Resource.ApiVersion, ["kind"] = kind,
                    ["metadata"] = new JsonObject { ["name"] = o.Metadata?.Name ?? throw new FormatException("it has no name") }, ["spec"] = specOf(o),
                });
            }
            catch (FormatException e)
            {
                Errors.Add($"{noun} {o.Metadata?.Name} is skipped: {e.Message}");
            }
        }
        return manifests;
    }

    private AddressPoolSpec SpecOf(MetalLbObject pool)
    {
        var (name, spec) = (pool.Metadata!.Name!, pool.Spec ?? new MetalLbSpec());
        var layer2 = Advertisements("L2Advertisement", pool);
        if (layer2.Count == 0 && InstalledFeatures.Of<IMetalLbConverter>().All(feature => Advertisements(feature.AdvertisementKind, pool).Count == 0))
            Warnings.Add($"pool {name} has no L2Advertisement here, but Fabric announces every pool");
        if (layer2.Exists(a => a.ServiceSelectors is [_, ..]))
            throw new FormatException("its L2Advertisement selects Services, and Fabric announces all Services of a pool");
        if (!AllowAllCombinations(layer2))
        {
            throw new FormatException("its L2Advertisements give different nodes different interfaces, and Fabric has one list for a pool. "
                + "List the same interfaces in each, or none");
        }
        ImmutableArray<string> interfaces = layer2.TrueForAll(a => a.Interfaces is [_, ..]) ? [.. layer2.SelectMany(a => a.Interfaces!.Value).Distinct()] : [];
        if (interfaces.Length > 1)
            Warnings.Add($"pool {name}: Fabric announces on the first of {string.Join(", ", interfaces)} that is up, not on all");
        return new AddressPoolSpec(
            MetalLbAddresses.Convert(spec.Addresses ?? [], spec.AvoidBuggyIPs), NamespacesOf(name, spec.ServiceAllocation),
            SelectorUnion.Merge(spec.ServiceAllocation?.ServiceSelectors ?? [], "serviceSelectors"), Priority: PriorityOf(spec.ServiceAllocation),
            NodeSelector: layer2.TrueForAll(a => a.NodeSelectors is [_, ..])
                ? SelectorUnion.Merge([.. layer2.SelectMany(a => a.NodeSelectors!.Value)], "nodeSelectors") : null,
            Interfaces: interfaces.IsEmpty ? null : interfaces, AutoAssign: spec.AutoAssign == false ? false : null);
    }

    /// <summary>Whether every selected node may use every listed interface, as it may after the advertisements are merged.</summary>
    private static bool AllowAllCombinations(List<MetalLbSpec> advertisements)
    {
        const string Any = "";
        var interfacesByNodes = (
            from advertisement in advertisements
            from nodes in (advertisement.NodeSelectors ?? []).Select(selector => SelectorUnion.CanonicalText(selector, "nodeSelectors")).DefaultIfEmpty(Any)
            from name in (advertisement.Interfaces ?? []).DefaultIfEmpty(Any)
            select (nodes, name)).ToLookup(pair => pair.nodes, pair => pair.name);
        var merged = interfacesByNodes.SelectMany(names => names).ToHashSet();
        return interfacesByNodes.Select(names => names.Concat(interfacesByNodes[Any])).All(allowed => allowed.Contains(Any) || merged.IsSubsetOf(allowed));
    }

    public List<MetalLbSpec> Advertisements(string kind, MetalLbObject pool) =>
        [.. Objects[kind].Select(a => a.Spec ?? new MetalLbSpec()).Where(a => Selects(a, pool))];

    /// <summary>An advertisement that names no pool applies to all.</summary>
    public static bool Selects(MetalLbSpec a, MetalLbObject pool) => a is { IpAddressPools: null or [], IpAddressPoolSelectors: null or [] }
        || (a.IpAddressPools ?? []).Contains(pool.Metadata!.Name!) || (a.IpAddressPoolSelectors ?? []).Any(s => s?.Matches(pool.Metadata!.Labels) == true);

    private ImmutableArray<string>? NamespacesOf(string pool, ServiceAllocation? allocation)
    {
        if (allocation?.NamespaceSelectors is not [_, ..] selectors)
            return allocation?.Namespaces is [_, ..] named ? named : null;
        var selected =
            Objects["Namespace"].Where(ns => selectors.Any(s => s?.Matches(ns.Metadata?.Labels) == true)).Select(ns => ns.Metadata?.Name).OfType<string>();
        ImmutableArray<string> names = [.. selected.Union(allocation.Namespaces ?? []).Order(StringComparer.Ordinal)];
        if (!Objects.Contains("Namespace") || names.IsEmpty)
            throw new FormatException("its namespaceSelectors select no Namespace in the input. Leave out -f to read the cluster's");
        Warnings.Add($"pool {pool}: its namespaceSelectors become a list of today's namespaces; add new ones to it by hand");
        return names;
    }

    /// <summary>Converts a priority. MetalLB prefers pools with a serviceAllocation, and of those the lowest number. Fabric prefers the highest.</summary>
    private int? PriorityOf(ServiceAllocation? allocation) => allocation is null ? null
        : allocation.Priority <= 0 ? 1
        : 1 + Objects["IPAddressPool"].Select(p => p.Spec?.ServiceAllocation?.Priority ?? 0).Where(other => other >= allocation.Priority).Distinct().Count();

    private static MetalLbObject? Read(JsonElement o)
    {
        if (o.ValueKind != JsonValueKind.Object || !o.TryGetProperty("kind", out var kind) || $"{kind}" != "Namespace" && !MetalLbFields.IsSupported($"{kind}"))
            return null;
        try
        {
            return o.Deserialize(MetalLbJson.Default.MetalLbObject);
        }
        catch (JsonException e)
        {
            throw new CommandException(ExitCode.Usage,
                $"an object of kind {kind} has the wrong type at {e.Path?.TrimStart('$', '.')}: compare it with MetalLB's API reference", e);
        }
    }
}
