using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Tests;

/// <summary>Policies and pods by chance, with few names and labels, so that they often mean each other.</summary>
internal sealed class RandomObjects(Random random)
{
    private static readonly string[] Namespaces = ["a", "b", "c", "d"];
    private static readonly string[] Blocks =
        ["""{"cidr":"10.0.0.0/8","except":["10.0.0.0/29","10.0.0.16/28"]}""", """{"cidr":"10.0.0.8/29"}""", """{"cidr":"0.0.0.0/0","except":["10.0.0.0/24"]}"""];

    public string Namespace() => One(Namespaces);

    public bool Chance(int percent) => random.Next(100) < percent;

    public T One<T>(IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];

    public ImmutableSortedDictionary<string, string> Labels()
    {
        var labels = ImmutableSortedDictionary<string, string>.Empty;
        foreach (var key in new[] { "x", "y" })
        {
            if (Chance(60))
                labels = labels.Add(key, One(["1", "2", "3"]));
        }
        return labels;
    }

    public PodInfo Pod()
    {
        var address = IpAddress.Parse($"10.0.0.{random.Next(32)}");
        var ports = new List<NamedPort>();
        if (Chance(50))
            ports.Add(new NamedPort("http", new PortRange(PortRange.Tcp, One<ushort>([80, 8080]))));
        if (Chance(30))
            ports.Add(new NamedPort("dns", new PortRange(One([PortRange.Tcp, PortRange.Udp]), 53)));
        var pod = new PodInfo(Namespace(), One(["p", "q", "r", "s"]), Labels(), Chance(90) ? [address] : [], [.. ports]) { IsHostNetwork = Chance(5) };
        return Chance(40) ? pod with { Networks = pod.Networks.Add(Attachment(), [IpAddress.Parse($"192.168.0.{random.Next(32)}")]) } : pod;
    }

    public string Attachment() => One(["a/lan", "a/wan", "b/lan"]);

    public PolicyDefinition Policy() => random.Next(4) switch
    {
        0 => TestCluster.ClusterPolicy(One(["m", "n", "o"]), ClusterSpec()),
        1 => TestCluster.MultiPolicy($"{Namespace()}/m", Chance(50) ? Attachment() : "a/lan,a/wan", Spec()),
        _ => TestCluster.NetworkPolicy($"{Namespace()}/{One(["m", "n"])}", Spec()),
    };

    private string Spec()
    {
        var types = One(["", "\"policyTypes\":[\"Ingress\"],", "\"policyTypes\":[\"Egress\"],", "\"policyTypes\":[\"Ingress\",\"Egress\"],"]);
        return $$"""{ {{types}} "podSelector":{{Selector()}},"ingress":[{{Some(() => Rule("from"))}}],"egress":[{{Some(() => Rule("to"))}}] }""";
    }

    private string Rule(string peers) => $$"""{"{{peers}}":[{{Some(Peer)}}],"ports":[{{Some(Port)}}] }""";

    private string Peer() => random.Next(4) switch
    {
        0 => $$"""{"podSelector":{{Selector()}} }""",
        1 => $$"""{"namespaceSelector":{{Selector()}} }""",
        2 => $$"""{"namespaceSelector":{{Selector()}},"podSelector":{{Selector()}} }""",
        _ => $$"""{"ipBlock":{{One(Blocks)}} }""",
    };

    private string Port() => One(
        ["""{"port":80}""", """{"port":"http"}""", """{"port":"dns","protocol":"UDP"}""", """{"protocol":"SCTP"}""", """{"port":80,"endPort":90}"""]);

    private string ClusterSpec()
    {
        var subject = Chance(50) ? $$"""{"namespaces":{{Selector()}} }""" : Pods();
        return $$"""
            {"tier":"{{One(["Admin", "Baseline"])}}","priority":{{random.Next(3)}},"subject":{{subject}},
            "ingress":[{{Some(() => ClusterRule("from", Pods()))}}],"egress":[{{Some(() => ClusterRule("to", EgressPeer()))}}] }
            """;
    }

    private string ClusterRule(string peers, string peer)
    {
        var protocols = One(["", ""","protocols":[{"destinationNamedPort":"http"},{"tcp":{"destinationPort":{"number":80}}}]"""]);
        return $$"""{"action":"{{One(["Accept", "Deny", "Pass"])}}","{{peers}}":[{{peer}}]{{protocols}} }""";
    }

    private string Pods() => $$"""{"pods":{"namespaceSelector":{{Selector()}},"podSelector":{{Selector()}} } }""";

    private string EgressPeer() => random.Next(3) switch
    {
        0 => $$"""{"nodes":{{Selector()}} }""",
        1 => """{"networks":["10.0.0.0/28"]}""",
        _ => Pods(),
    };

    private string Selector()
    {
        var key = One(["x", "y", "kubernetes.io/metadata.name"]);
        return random.Next(6) switch
        {
            0 => "{}",
            1 => $$"""{"matchLabels":{"{{key}}":"{{One(["1", "2", "a"])}}"} }""",
            2 => $$"""{"matchExpressions":[{"key":"{{key}}","operator":"In","values":["1","2","b"]}]}""",
            3 => $$"""{"matchExpressions":[{"key":"{{key}}","operator":"NotIn","values":["1"]}]}""",
            4 => $$"""{"matchExpressions":[{"key":"{{key}}","operator":"Exists"},{"key":"y","operator":"NotIn","values":["3"]}]}""",
            _ => $$"""{"matchExpressions":[{"key":"{{key}}","operator":"DoesNotExist"}]}""",
        };
    }

    private string Some(Func<string> make) => string.Join(',', Enumerable.Range(0, random.Next(3)).Select(_ => make()));
}
