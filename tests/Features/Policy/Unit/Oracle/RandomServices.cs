using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Makes Services, and EndpointSlices as controllers and people write them.</summary>
internal sealed class RandomServices(Random random)
{
    private const int Most = 3;

    private static readonly string[] PortNames = ["main", "side"];

    public IEnumerable<JsonObject> Some() =>
        Enumerable.Range(1, random.Next(Most + 1)).SelectMany(number => new[] { Service(number), Slice(number), Slice(number) }).Append(ApiServers());

    /// <summary>Another Service or slice, or another content for one that there may be.</summary>
    public JsonObject Any() => random.In(15) ? ApiServers() : random.In(30) ? Service(random.Next(1, Most + 1)) : Slice(random.Next(1, Most + 1));

    /// <summary>On a node, outside, or both.</summary>
    private JsonObject ApiServers()
    {
        IPAddress[] addresses = [LabNode.All[0].Address, LabNode.All[2].Address, RandomPolicies.Outside[0], RandomPolicies.Outside[2]];
        var labels = new JsonObject { ["kubernetes.io/service-name"] = "kubernetes" };
        return new JsonObject
        {
            ["apiVersion"] = "discovery.k8s.io/v1", ["kind"] = "EndpointSlice", ["addressType"] = "IPv4",
            ["metadata"] = new JsonObject { ["namespace"] = "default", ["name"] = "kubernetes", ["labels"] = labels },
            ["endpoints"] = new JsonArray([.. random.Some(addresses, 3).Select(address => new JsonObject { ["addresses"] = new JsonArray($"{address}") })]),
            ["ports"] = new JsonArray(Port("https", 6443)),
        };
    }

    private JsonObject Service(int number)
    {
        string[] addresses = random.Next(10) switch
        {
            0 => ["None"],
            < 4 => [$"10.96.0.{number}"],
            _ => [$"10.96.0.{number}", $"fd00:10:96::{number}"],
        };
        return new JsonObject
        {
            ["apiVersion"] = "v1", ["kind"] = "Service", ["metadata"] = Meta(number, $"service-{number}"),
            ["spec"] = new JsonObject
            {
                ["clusterIPs"] = new JsonArray([.. addresses.Select(a => (JsonNode)a)]),
                ["ports"] = new JsonArray([.. random.Some(PortNames, 2).Select((name, i) => (JsonNode)Port(name, i == 0 ? 80 : 443))]),
            },
        };
    }

    private JsonObject Slice(int number)
    {
        var v6 = random.In(30);
        var metadata = Meta(number, $"service-{number}-{random.Next(2)}");
        metadata["labels"] = new JsonObject { ["kubernetes.io/service-name"] = $"service-{number}" };
        return new JsonObject
        {
            ["apiVersion"] = "discovery.k8s.io/v1", ["kind"] = "EndpointSlice", ["metadata"] = metadata, ["addressType"] = v6 ? "IPv6" : "IPv4",
            ["endpoints"] = new JsonArray(random.Times(0, 2, () => new JsonObject { ["addresses"] = new JsonArray(Endpoint(v6).ToString()) })),
            ["ports"] = new JsonArray([.. random.Some(PortNames, 2).Select(name => (JsonNode)Port(name, random.One(RandomPolicies.Ports)))]),
        };
    }

    private static JsonObject Meta(int number, string name) => new() { ["namespace"] = RandomObjects.Namespaces[number % 3], ["name"] = name };

    private JsonObject Port(string name, int number)
    {
        var port = new JsonObject { ["name"] = name, ["port"] = number };
        if (random.In(40))
            port["protocol"] = random.One(["TCP", "TCP", "UDP"]);
        return port;
    }

    private IPAddress Endpoint(bool v6)
    {
        var node = random.One(LabNode.All);
        return random.Next(10) switch
        {
            < 3 => node.At(random.Next(10, 40), v6),
            < 6 when !v6 => node.Address,
            _ => random.One([.. RandomPolicies.Outside.Where(a => a.GetAddressBytes().Length == 16 == v6)]),
        };
    }
}
