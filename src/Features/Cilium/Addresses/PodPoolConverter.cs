using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fabric.Cilium;

/// <summary>Converts CiliumPodIPPools. The default pool becomes the cluster's pod CIDR, and the others become PodIPPools.</summary>
internal static class PodPoolConverter
{
    public const string Kind = "PodIPPool";

    private static readonly string[] s_poolAnnotations = ["ipam.cilium.io/ip-pool", "ipam.cilium.io/ipv4-pool", "ipam.cilium.io/ipv6-pool"];

    public static string DefaultPoolName(CiliumInput input) => input.Config["ipam-default-ip-pool"] ?? "default";

    /// <summary>The pools, including those that Cilium's operator creates from its configuration.</summary>
    public static IReadOnlyList<SourceObject> PoolsIn(CiliumInput input) =>
        [.. input[SourceKinds.PodPool].UnionBy(AutoCreated(input.Config), pool => pool.Name)];

    public static void Convert(CiliumInput input, ConversionOutput output)
    {
        foreach (var source in PoolsIn(input))
        {
            if (input.Config.Source is not null && input.Config["ipam"] != "multi-pool")
                output.Note(NoteKind.Information, source, null, "It is not converted, because ipam is not multi-pool and Cilium ignores it.");
            else
                output.Attempt(source, () => Convert(source, input, output));
        }
        if (input.Config["ipam"] == "multi-pool" && output.Values["options"]?["cluster-cidr"] is null)
            output.Note(NoteKind.Action, input.Config.Source, "ipam", "Fabric needs a pod CIDR, and no default pool was converted.",
                "Set options.cluster-cidr.");
    }

    private static void Convert(SourceObject source, CiliumInput input, ConversionOutput output)
    {
        var spec = SourceField.SpecOf(source);
        var families = new[] { spec["ipv4"], spec["ipv6"] }.Where(family => family.IsSet).Select(ReadFamily).ToList();
        if (families.Count == 0)
            throw spec.Invalid("an object with ipv4 or ipv6");
        if (source.Name == DefaultPoolName(input))
        {
            PodCidrValues.Set(families, source, input, output);
            return;
        }
        var hasSelector = spec["podSelector"].IsSet || spec["namespaceSelector"].IsSet;
        var namespaces = input[SourceKinds.Namespace].Where(ns => s_poolAnnotations.Any(name => ns.Annotations.GetValueOrDefault(name) == source.Name))
            .Select(ns => ns.Name).ToList();
        var scope = hasSelector || namespaces.Count == 0
            ? PodScope.Read(spec) : new PodScope(Selectors.OneOf(Selectors.NamespaceName, namespaces), Selectors.All);
        var subnets = families.SelectMany(family => family.Cidrs,
            (family, cidr) => new JsonObject { ["cidr"] = cidr, ["blockPrefixLength"] = family.MaskSize });
        output.Add(source, Kind, new JsonObject
        {
            ["subnets"] = new JsonArray([.. subnets]), ["namespaceSelector"] = scope.Namespaces.ToJson(), ["podSelector"] = scope.Pods.ToJson(),
            ["autoAssign"] = hasSelector || namespaces.Count > 0 ? null : false,
            ["masquerade"] = source.Annotations.GetValueOrDefault("ipam.cilium.io/skip-masquerade") == "true" ? false : null,
        });
        output.Note(NoteKind.Action, source, null,
            "Fabric ignores the annotations of ipam.cilium.io that choose a pool. A pod that requests a pool must also match its selectors.",
            "Where pods have such an annotation, replace it with fabric.cni.dev/ip-pool.");
    }

    private static PodRange ReadFamily(SourceField family)
    {
        const int MaxPrefixLength = 126;
        var isV6 = family.Path.EndsWith('6');
        if (family["pool"].Items().Count > 0)
            throw family["pool"].Refuse("A PodIPPool has no reserved ranges.", "List only CIDRs that are free.");
        var cidrs = family["cidrs"].Items().Select(item => FluxVariables.AreIn(item.Text()) ? item.RequiredText()
            : item.Cidr() is var cidr && cidr.IsV6 == isV6 ? $"{cidr}" : throw item.Invalid("a CIDR of this family")).ToList();
        return cidrs.Count > 0 ? new PodRange(isV6, cidrs, family["maskSize"].Number(1, isV6 ? MaxPrefixLength : 30)) : throw family["cidrs"].Invalid("a list");
    }

    /// <summary>Reads <c>NAME=ipv4-cidrs:A,B;ipv4-mask-size:24,NAME=…</c>, in which a comma separates both pools and CIDRs.</summary>
    private static IEnumerable<SourceObject> AutoCreated(CiliumConfig config)
    {
        var pools = new List<string>();
        foreach (var part in config.List(HelmValues.AutoCreatedPools))
        {
            if (pools.Count == 0 || part.Split(':')[0].Contains('=', StringComparison.Ordinal))
                pools.Add(part);
            else
                pools[^1] += $",{part}";
        }
        foreach (var pool in pools.Select(text => text.Split('=', 2)).Where(pool => pool.Length == 2))
        {
            var spec = new JsonObject();
            foreach (var attribute in pool[1].Split(';').Select(text => text.Split(':', 2)).Where(attribute => attribute.Length == 2))
            {
                if (attribute[0].Split('-', 2) is [("ipv4" or "ipv6") and var family, var name])
                    (spec[family] ??= new JsonObject())[name == "cidrs" ? name : "maskSize"] = name == "cidrs"
                        ? attribute[1].Split(',').ToJson() : attribute[1];
            }
            var json = JsonElement.Parse(new JsonObject { ["spec"] = spec }.ToJsonString());
            yield return new SourceObject(SourceKinds.PodPool, null, pool[0], json, config.Source?.File);
        }
    }
}
