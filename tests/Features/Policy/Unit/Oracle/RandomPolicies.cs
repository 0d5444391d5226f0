using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Makes policies that the API server would accept, with every field of their kinds.</summary>
internal sealed class RandomPolicies(Random random)
{
    /// <summary>Ports that rules and connections draw from, with the neighbours of a range's ends.</summary>
    public static IReadOnlyList<int> Ports { get; } = [1, 53, 54, 79, 80, 81, 443, 444, 2905, 5353, 8080, 8090, 65535];

    /// <summary>Addresses outside of the cluster.</summary>
    public static IReadOnlyList<IPAddress> Outside { get; } =
        [.. new[] { "198.51.100.7", "198.51.100.77", "203.0.113.9", "2001:db8::7", "2001:db8:1::9" }.Select(IPAddress.Parse)];

    private static readonly int[] ShortPrefixes = [0, 8, 16, 24, 27, 28, 30, 31, 32];
    private static readonly int[] LongPrefixes = [0, 32, 48, 64, 123, 124, 126, 127, 128];
    private static readonly string[] Names = ["http", "dns", "signal", "nobody"];

    /// <summary>A policy of any kind. The same number gives the same name, if the kind is the same too.</summary>
    public JsonObject Any(int number) => random.Next(13) switch
    {
        >= 10 => TrafficPolicy(random.In(50) ? random.One(RandomObjects.Namespaces) : null, $"tp-{number}"),
        < 4 => NetworkPolicy(random.One(RandomObjects.Namespaces), $"np-{number}"),
        < 9 => ClusterNetworkPolicy($"cnp-{number}"),
        _ => MultiNetworkPolicy(random.One(RandomObjects.Namespaces), $"mnp-{number}"),
    };

    private JsonObject NetworkPolicy(string ns, string name) => new()
    {
        ["apiVersion"] = "networking.k8s.io/v1", ["kind"] = "NetworkPolicy",
        ["metadata"] = new JsonObject { ["namespace"] = ns, ["name"] = name },
        ["spec"] = NetworkPolicySpec(),
    };

    private JsonObject MultiNetworkPolicy(string ns, string name) => new()
    {
        ["apiVersion"] = "k8s.cni.cncf.io/v1beta1", ["kind"] = "MultiNetworkPolicy",
        ["metadata"] = new JsonObject
        {
            ["namespace"] = ns, ["name"] = name,
            ["annotations"] = new JsonObject
            {
                ["k8s.v1.cni.cncf.io/policy-for"] = random.One(["lan", "shop/lan, bank/lan", .. RandomObjects.Attachments]),
            },
        },
        ["spec"] = NetworkPolicySpec(),
    };

    private JsonObject ClusterNetworkPolicy(string name)
    {
        var spec = new JsonObject
        {
            ["tier"] = random.One(["Admin", "Baseline"]),
            // Few numbers, so that some policies share one.
            ["priority"] = random.One([0, 1, 2, 3, 5, 8, 13, 21, 34, 55, 89, 144, 233, 377, 610, 1000]),
            ["subject"] = PodsOfCluster(),
        };
        if (random.In(75))
            spec["ingress"] = new JsonArray(random.Times(0, 4, () => ClusterRule("from")));
        if (random.In(75))
            spec["egress"] = new JsonArray(random.Times(0, 4, () => ClusterRule("to")));
        return new JsonObject
        {
            ["apiVersion"] = "policy.networking.k8s.io/v1beta1", ["kind"] = "ClusterNetworkPolicy",
            ["metadata"] = new JsonObject { ["name"] = name }, ["spec"] = spec,
        };
    }

    /// <param name="ns">Null for a ClusterTrafficPolicy.</param>
    private JsonObject TrafficPolicy(string? ns, string name)
    {
        var spec = new JsonObject { ["podSelector"] = PodSelector() };
        if (ns is null && random.In(40))
            spec["namespaceSelector"] = NamespaceSelector();
        if (random.In(20))
            spec["serviceAccounts"] = ServiceAccounts();
        if (random.In(60))
            spec["isolate"] = new JsonArray([.. new[] { "Ingress", "Egress" }.Where(_ => random.In(30)).Select(direction => (JsonNode)direction)]);
        spec["ingress"] = new JsonArray(random.Times(0, 3, () => TrafficRule("from")));
        spec["egress"] = new JsonArray(random.Times(0, 3, () => TrafficRule("to")));
        return new JsonObject
        {
            ["apiVersion"] = "fabric.cni.dev/v1alpha1", ["kind"] = ns is null ? "ClusterTrafficPolicy" : "TrafficPolicy",
            ["metadata"] = new JsonObject { ["namespace"] = ns, ["name"] = name }, ["spec"] = spec,
        };
    }

    private JsonObject TrafficRule(string peers)
    {
        var rule = new JsonObject { ["action"] = random.In(35) ? "Deny" : "Allow" };
        if (random.In(90))
            rule[peers] = new JsonArray(random.Times(1, 3, TrafficPeer));
        if (random.In(50))
            rule["ports"] = new JsonArray(random.Times(1, 3, () => random.In(40) ? IcmpType() : Port()));
        return rule;
    }

    private JsonObject TrafficPeer() => random.Next(7) switch
    {
        0 => new JsonObject { ["nodeSelector"] = NodeSelector() },
        1 => new JsonObject { ["apiServer"] = new JsonObject() },
        2 or 3 => new JsonObject { ["outside"] = random.In(50) ? new JsonObject() : IpBlock() },
        4 => new JsonObject { ["serviceAccounts"] = ServiceAccounts() },
        _ => Peer(),
    };

    private JsonObject IcmpType()
    {
        var icmp = new JsonObject { ["protocol"] = random.One(["ICMP", "ICMPv6"]) };
        if (random.In(70))
            icmp["type"] = random.One([1, 3, 8, 8, 128, 128, 129]);
        return icmp;
    }

    private JsonArray ServiceAccounts() => new([.. random.Some(RandomObjects.ServiceAccounts, 2).Select(name => (JsonNode)name)]);

    private JsonObject NetworkPolicySpec()
    {
        var spec = new JsonObject();
        if (random.In(90))
            spec["podSelector"] = PodSelector();
        if (random.In(75))
            spec["ingress"] = new JsonArray(random.Times(0, 3, () => Rule("from")));
        if (random.In(60))
            spec["egress"] = new JsonArray(random.Times(0, 3, () => Rule("to")));
        if (random.In(60))
            spec["policyTypes"] = new JsonArray([.. random.Some(["Ingress", "Egress"], 2).Select(type => (JsonNode)type)]);
        return spec;
    }

    private JsonObject Rule(string peers)
    {
        var rule = new JsonObject();
        if (random.In(85))
            rule[peers] = new JsonArray(random.Times(random.In(5) ? 0 : 1, 3, Peer));
        if (random.In(70))
            rule["ports"] = new JsonArray(random.Times(random.In(5) ? 0 : 1, 3, Port));
        return rule;
    }

    private JsonObject Peer() => random.Next(10) switch
    {
        < 3 => new JsonObject { ["podSelector"] = PodSelector() },
        < 5 => new JsonObject { ["namespaceSelector"] = NamespaceSelector() },
        < 8 => new JsonObject { ["namespaceSelector"] = NamespaceSelector(), ["podSelector"] = PodSelector() },
        _ => new JsonObject { ["ipBlock"] = IpBlock() },
    };

    private JsonObject IpBlock()
    {
        var inside = Anyone();
        var width = inside.GetAddressBytes().Length * 8;
        var length = random.One(width == 32 ? ShortPrefixes : LongPrefixes);
        var block = new JsonObject { ["cidr"] = BlockOf(inside, length) };
        // An exception must be a smaller block inside. Often it has somebody in it.
        IPAddress[] insiders = [inside, .. Enumerable.Range(0, 8).Select(_ => Anyone()).Where(a => AddressBlock.Contains($"{inside}/{length}", a))];
        if (length < width && random.In(60))
            block["except"] = new JsonArray(random.Times(0, 3, () => (JsonNode)BlockOf(random.One(insiders), random.Next(length + 1, width + 1))));
        return block;
    }

    /// <summary>The block around an address. The API also takes it with the bits behind the prefix left in.</summary>
    private string BlockOf(IPAddress inside, int length)
    {
        var bytes = inside.GetAddressBytes();
        for (var bit = random.In(5) ? bytes.Length * 8 : length; bit < bytes.Length * 8; bit++)
            bytes[bit / 8] &= (byte)~(0x80 >> bit % 8);
        return $"{new IPAddress(bytes)}/{length}";
    }

    private IPAddress Anyone() => random.Next(10) switch
    {
        < 5 => random.One(Outside),
        < 7 => random.One(random.One(LabNode.All).Addresses),
        _ => random.One(LabNode.All).At(random.Next(1, 40), random.In(50)),
    };

    private JsonObject Port()
    {
        var port = new JsonObject();
        if (random.In(70))
            port["protocol"] = random.One(["TCP", "TCP", "UDP", "SCTP"]);
        if (random.In(20))
            return port;
        if (random.In(35))
        {
            port["port"] = random.One(Names);
            return port;
        }
        var first = random.One(Ports);
        port["port"] = first;
        if (random.In(40))
            port["endPort"] = random.One([.. Ports.Where(last => last >= first)]);
        return port;
    }

    private JsonObject ClusterRule(string peers)
    {
        var rule = new JsonObject { ["action"] = random.One(["Accept", "Deny", "Pass"]) };
        var made = random.Times(1, 3, () => ClusterPeer(peers));
        rule[peers] = new JsonArray(made);
        if (random.In(60))
        {
            // Names are for pods; the API refuses them beside these.
            var named = !made.Any(peer => (peer["networks"] ?? peer["nodes"]) is not null);
            rule["protocols"] = new JsonArray(random.Times(1, 3, () => Protocol(named)));
        }
        return rule;
    }

    private JsonObject ClusterPeer(string peers) =>
        // An element of a newer API, as an older CRD leaves it.
        random.In(2) ? new JsonObject()
        : peers == "to" && random.In(30)
            ? new JsonObject { ["networks"] = new JsonArray(random.Times(1, 2, () => (JsonNode)IpBlock().Text("cidr")!)) }
        : peers == "to" && random.In(15) ? new JsonObject { ["nodes"] = NodeSelector() }
        : PodsOfCluster();

    private JsonObject PodsOfCluster() => random.In(40)
        ? new JsonObject { ["namespaces"] = NamespaceSelector() }
        : new JsonObject { ["pods"] = new JsonObject { ["namespaceSelector"] = NamespaceSelector(), ["podSelector"] = PodSelector() } };

    private JsonObject Protocol(bool named)
    {
        if (named && random.In(35))
            return new JsonObject { ["destinationNamedPort"] = random.One(Names) };
        var (first, last) = (random.Next(Ports.Count - 1), 0);
        last = random.Next(first + 1, Ports.Count);
        var port = random.In(60)
            ? new JsonObject { ["number"] = Ports[first] }
            : new JsonObject { ["range"] = new JsonObject { ["start"] = Ports[first], ["end"] = Ports[last] } };
        return new JsonObject { [random.One(["tcp", "tcp", "udp", "sctp"])] = new JsonObject { ["destinationPort"] = port } };
    }

    private JsonObject PodSelector() => Selector([("app", ["web", "db", "cache"]), ("stage", ["test", "live"]), ("legacy", [""])]);

    private JsonObject NodeSelector() => Selector([("team", ["red", "blue"]), ("stage", ["test", "live"])]);

    private JsonObject NamespaceSelector() =>
        Selector([("team", ["red", "blue"]), ("stage", ["test", "live"]), ("kubernetes.io/metadata.name", [.. RandomObjects.Namespaces])]);

    private JsonObject Selector((string Key, string[] Values)[] labels)
    {
        var selector = new JsonObject();
        if (random.In(25))
            return selector;
        if (random.In(60))
        {
            selector["matchLabels"] = new JsonObject(
                random.Some(labels, 2).Select(label => KeyValuePair.Create(label.Key, (JsonNode?)random.One(label.Values))));
        }
        if (random.In(50))
            selector["matchExpressions"] = new JsonArray([.. random.Some(labels, 2).Select(Expression)]);
        return selector;
    }

    private JsonNode Expression((string Key, string[] Values) label)
    {
        var expression = new JsonObject { ["key"] = label.Key, ["operator"] = random.One(["In", "NotIn", "Exists", "DoesNotExist"]) };
        if (expression.Text("operator") is "In" or "NotIn")
            expression["values"] = new JsonArray([.. random.Some(label.Values, 2).Select(value => (JsonNode)value)]);
        return expression;
    }
}
