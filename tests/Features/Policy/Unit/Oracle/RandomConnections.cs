using System.Collections.Immutable;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Makes connections that a cluster's pods begin or accept.</summary>
internal sealed class RandomConnections(Random random, ApiObjects cluster)
{
    private readonly ImmutableArray<PodInterface> _pods = cluster.Interfaces;

    /// <summary>The numbers in the policies' rules: all of them are ports.</summary>
    private readonly int[] _asked = [.. cluster.All.SelectMany(o => Numbers(o["spec"]?["ingress"]).Concat(Numbers(o["spec"]?["egress"]))).Distinct()];

    /// <summary>Null if there is nobody for the one that was drawn.</summary>
    public Connection? Next()
    {
        if (_pods.IsEmpty)
            return null;
        var pod = random.One(_pods);
        var v6 = pod.Address.GetAddressBytes().Length == 16;
        var node = random.One(LabNode.All);
        switch (pod.Network is null ? random.Next(100) : 99)
        {
            case < 8:
                return To(random.One(Alike(RandomPolicies.Outside, v6)), pod.Pod, pod.Address);
            case < 16:
                return To(pod.Address, null, random.One(Alike(RandomPolicies.Outside, v6)));
            case < 22:
                return To(node.Identity(v6), pod.Pod, pod.Address) with { FromNode = node.Name };
            case < 30 when Alike(node.Addresses, v6) is { Length: > 0 } addresses:
                return To(pod.Address, null, random.One(addresses)) with { ToNode = node.Name };
            case < 36:
                return To(pod.Address, null, random.In(50) ? node.Identity(v6) : node.Gateway(v6)) with { ToNode = node.Name };
            case < 38:
                // A client that a node of the last release has masqueraded.
                return To(node.Gateway(v6), pod.Pod, pod.Address);
            case < 42:
                // A ClusterIP that the bridge does not translate.
                return To(pod.Address, null, IPAddress.Parse(v6 ? "fd00:10:96::a" : "10.96.0.10"));
            default:
                var others = _pods.Where(other => other.Pod != pod.Pod
                    && (other.Network, other.Address.AddressFamily) == (pod.Network, pod.Address.AddressFamily)).ToArray();
                if (others.Length == 0)
                    return null;
                return To(random.One(others).Address, pod.Pod, pod.Address) with { Network = pod.Network, IsToService = pod.Network is null && random.In(15) };
        }
    }

    private static IPAddress[] Alike(IEnumerable<IPAddress> addresses, bool v6) => [.. addresses.Where(a => a.GetAddressBytes().Length == 16 == v6)];

    private Connection To(IPAddress source, JsonObject? server, IPAddress destination)
    {
        if (random.In(4))
            return new Connection(source, destination, "ICMP", 0);
        var named = PodSight.ContainersOf(server).SelectMany(container => container.Items("ports")).ToArray();
        if (named.Length > 0 && random.In(35))
        {
            var port = random.One(named);
            return new Connection(source, destination, port.Text("protocol") ?? "TCP", port["containerPort"]!.GetValue<int>());
        }
        var number = _asked.Length > 0 && random.In(70) ? random.One(_asked) : random.One(RandomPolicies.Ports);
        return new Connection(source, destination, random.One(["TCP", "TCP", "TCP", "UDP", "UDP", "SCTP"]), number);
    }

    private static IEnumerable<int> Numbers(JsonNode? node) => node switch
    {
        JsonObject fields => fields.SelectMany(field => Numbers(field.Value)),
        JsonArray items => items.SelectMany(Numbers),
        JsonValue value when value.GetValueKind() == JsonValueKind.Number => [value.GetValue<int>()],
        _ => [],
    };
}
