using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.Kubernetes;

namespace Fabric.Compatibility.Agent;

/// <summary>The changes to a Node's <c>status.capacity</c> that make its bridges appear there as <see cref="BridgeResources"/>.</summary>
/// <remarks>
/// Values are compared as numbers. Only capacity is written: the kubelet's next status update derives status.allocatable from it, including removals.
/// </remarks>
public static partial class BridgeCapacity
{
    /// <summary>Whether the bridge's name is valid in a pod's resource requests (a Kubernetes qualified name).</summary>
    public static bool IsValidResourceName(string bridge) => bridge.Length <= 63 && QualifiedPart().IsMatch(bridge);

    /// <summary>The changes after which the node has exactly these bridges: a resource's new value, or null to remove it.</summary>
    public static ImmutableSortedDictionary<string, string?> Difference(
        this BridgeResources resources, NodeObject node, ImmutableSortedSet<string> bridges)
    {
        var capacity = node.Status?.Capacity ?? ImmutableSortedDictionary<string, string>.Empty;
        var difference = ImmutableSortedDictionary.CreateBuilder<string, string?>(StringComparer.Ordinal);
        foreach (var bridge in bridges.Where(IsValidResourceName))
        {
            var name = $"{resources.Prefix}/{bridge}";
            if (!capacity.TryGetValue(name, out var current) || ResourceQuantity.Parse(current) != resources.Capacity)
                difference[name] = resources.Capacity.ToString(CultureInfo.InvariantCulture);
        }
        foreach (var name in capacity.Keys)
        {
            if (name.StartsWith(resources.Prefix + "/", StringComparison.Ordinal) && !bridges.Contains(name[(resources.Prefix.Length + 1)..]))
                difference[name] = null;
        }
        return difference.ToImmutable();
    }

    /// <summary>A merge patch of the status. It contains only the changed resources, so it preserves concurrent writes by the kubelet.</summary>
    public static ApiPatch PatchOf(ImmutableSortedDictionary<string, string?> difference)
    {
        var buffer = new ArrayBufferWriter<byte>(256);
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteStartObject("status");
            json.WriteStartObject("capacity");
            foreach (var (name, value) in difference)
                json.WriteString(name, value);
            json.WriteEndObject();
            json.WriteEndObject();
            json.WriteEndObject();
        }
        return new ApiPatch.Merge(buffer.WrittenMemory);
    }

    [GeneratedRegex(@"\A[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?\z", RegexOptions.CultureInvariant)]
    private static partial Regex QualifiedPart();
}
