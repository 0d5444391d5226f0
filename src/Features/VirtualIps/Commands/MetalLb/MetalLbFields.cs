using System.Text.Json;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>The fields of MetalLB's objects that the conversion reads. Any other field is reported, including those of later MetalLB versions.</summary>
internal static class MetalLbFields
{
    private static readonly Dictionary<string, string[]> s_supported = new(InstalledFeatures.Of<IMetalLbConverter>().SelectMany(f => f.Fields))
    {
        ["IPAddressPool"] =
        [
            "addresses", "autoAssign", "avoidBuggyIPs", "serviceAllocation.priority", "serviceAllocation.namespaces", "serviceAllocation.namespaceSelectors",
            "serviceAllocation.serviceSelectors",
        ],
        ["L2Advertisement"] = ["ipAddressPools", "ipAddressPoolSelectors", "nodeSelectors", "serviceSelectors", "interfaces"],
    };

    public static bool IsSupported(string kind) => s_supported.ContainsKey(kind);

    /// <summary>A warning for each field of an object that has a value and is not read, or for the whole object if it is another of MetalLB's kinds.</summary>
    public static IEnumerable<string> FindUnsupported(JsonElement o)
    {
        if (Child(o, "spec") is not { } spec || Child(o, "kind")?.ToString() is not { } kind)
            return [];
        var name = $"{kind} {(Child(o, "metadata") is { } metadata ? Child(metadata, "name") : null)}";
        return s_supported.TryGetValue(kind, out var supported)
            ? FindUnsupported(spec, "", supported).Select(field => $"{name}: {field} is not converted, because Fabric has no such setting")
            : $"{Child(o, "apiVersion")}".StartsWith("metallb.io/", StringComparison.Ordinal) ? [$"{name} is not converted, because Fabric has no such kind"] : [];
    }

    private static IEnumerable<string> FindUnsupported(JsonElement parent, string path, string[] supported) => parent.ValueKind != JsonValueKind.Object ? [] :
        from field in parent.EnumerateObject()
        let name = path + field.Name
        where !supported.Contains(name) && field.Value.GetRawText() is not ("null" or "false" or "\"\"" or "[]" or "{}")
        from unsupported in supported.Any(known => known.StartsWith($"{name}.", StringComparison.Ordinal))
            ? FindUnsupported(field.Value, $"{name}.", supported)
            : [name]
        select unsupported;

    private static JsonElement? Child(JsonElement o, string name) =>
        o.ValueKind == JsonValueKind.Object && o.TryGetProperty(name, out var child) ? child : null;
}
