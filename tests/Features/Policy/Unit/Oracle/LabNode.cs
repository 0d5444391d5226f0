using System.Collections.Immutable;
using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>One of the three nodes of every random cluster.</summary>
internal sealed record LabNode(int Number)
{
    public static ImmutableArray<LabNode> All { get; } = [new(1), new(2), new(3)];

    public string Name => $"node-{Number}";

    /// <summary>Where the node itself is reached, and its pods on the host's network.</summary>
    public IPAddress Address => IPAddress.Parse($"172.30.0.{Number}");

    /// <summary>All that its object names: some nodes have several.</summary>
    public ImmutableArray<IPAddress> Addresses =>
        [Address, .. new[] { "", "203.0.113.2", "fd00:172:30::3" }[Number - 1] is { Length: > 0 } further ? new[] { IPAddress.Parse(further) } : []];

    /// <summary>The addresses of the node's pods; the same on both networks, which are to be kept apart nevertheless.</summary>
    public string Block(bool v6) => v6 ? $"fd00:10:244:{Number}::/64" : $"10.244.{Number}.0/24";

    public IPAddress At(int host, bool v6) => IPAddress.Parse(v6 ? $"fd00:10:244:{Number}::{host:x}" : $"10.244.{Number}.{host}");

    /// <summary>The address under which the node itself speaks to pods. They reach it there too.</summary>
    public IPAddress Identity(bool v6) => At(2, v6);

    /// <summary>Another one where pods reach it. What comes from there is somebody else's, and masqueraded.</summary>
    public IPAddress Gateway(bool v6) => At(1, v6);

    public bool HasAmongPods(IPAddress address) => new[] { false, true }.Any(v6 => Identity(v6).Equals(address) || Gateway(v6).Equals(address));

    public static LabNode Of(string? name) => All.Single(n => n.Name == name);

    public JsonObject ToObject(JsonObject labels) => new()
    {
        ["apiVersion"] = "v1", ["kind"] = "Node",
        ["metadata"] = new JsonObject { ["name"] = Name, ["labels"] = labels },
        ["status"] = new JsonObject { ["addresses"] = new JsonArray(
            [.. Addresses.Select((a, place) => new JsonObject { ["type"] = place == 0 ? "InternalIP" : "ExternalIP", ["address"] = a.ToString() })]) },
    };
}
