using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Makes the EndpointSlice of the Service default/kubernetes.</summary>
internal static class RandomApiServers
{
    /// <summary>Its endpoints are on nodes, outside, or both.</summary>
    public static JsonObject Slice(Random random)
    {
        IPAddress[] addresses = [LabNode.All[0].Address, LabNode.All[2].Address, RandomPolicies.Outside[0], RandomPolicies.Outside[2]];
        var labels = new JsonObject { ["kubernetes.io/service-name"] = "kubernetes" };
        return new JsonObject
        {
            ["apiVersion"] = "discovery.k8s.io/v1", ["kind"] = "EndpointSlice", ["addressType"] = "IPv4",
            ["metadata"] = new JsonObject { ["namespace"] = "default", ["name"] = "kubernetes", ["labels"] = labels },
            ["endpoints"] = new JsonArray([.. random.Some(addresses, 3).Select(address => new JsonObject { ["addresses"] = new JsonArray($"{address}") })]),
            ["ports"] = new JsonArray(new JsonObject { ["name"] = "https", ["port"] = 6443 }),
        };
    }
}
