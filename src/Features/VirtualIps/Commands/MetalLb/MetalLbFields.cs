using System.Text.Json;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>The fields of MetalLB's objects that the conversion reads. Any other field is reported, including those of later MetalLB versions.</summary>
internal static class MetalLbFields
{
    private static readonly Dictionary<string, string[]> s_read = new(InstalledFeatures.Of<IMetalLbConverter>().SelectMany(f => f.Fields))
    {
        ["IPAddressPool"] =
        [
            "addresses", "autoAssign", "avoidBuggyIPs", "serviceAllocation.priority", "serviceAllocation.namespaces", "serviceAllocation.namespaceSelectors",
            "serviceAllocation.serviceSelectors",
        ],
        ["L2Advertisement"] = ["ipAddressPools", "ipAddressPoolSelectors", "nodeSelectors", "serviceSelectors", "interfaces"],
    };

    public static bool IsRead(string kind) => s_read.ContainsKey(kind);

    /// <summary>A warning for each field of an object that has a value and is not read, or for the whole object if it is another of MetalLB's kinds.</summary>
    public static IEnumerable<string> Unread(JsonElement o)
    {
        if (Child(o, "spec") is not { } spec || Child(o, "kind")?.ToString() is not { } kind)
            return [];
        var name = $"{kind} {(Child(o, "metadata") is { } metadata ? Child(metadata, "name") : null)}";
        return s_read.TryGetValue(kind, out var read) ? Unread(spec, "", read).Select(field => $"{name}: {field} is not converted, because Fabric has no such setting")
            : $"{Child(o, "apiVersion")}".StartsWith("metallb.io/", StringComparison.Ordinal) ? [$"{name} is not converted, because Fabric has no such kind"] : [];
    }

    private static IEnumerable<string> Unread(JsonElement parent, string path, string[] read) => parent.ValueKind != JsonValueKind.Object ? [] :
        from field in parent.EnumerateObject()
        let name = path + field.Name
        where !read.Contains(name) && field.Value.GetRawText() is not ("null" or "false" or "\"\"" or "[]" or "{}")
        from unread in read.Any(known => known.StartsWith($"{name}.", StringComparison.Ordinal)) ? Unread(field.Value, $"{name}.", read) : [name]
        select unread;

    private static JsonElement? Child(JsonElement o, string name) =>
        o.ValueKind == JsonValueKind.Object && o.TryGetProperty(name, out var child) ? child : null;
}
