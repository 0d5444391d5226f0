using System.Text.Json;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Policy.Tests;

namespace Fabric.Cilium.Tests;

/// <summary>Compares the verdicts of the converted policies with those that real packets got under Cilium.</summary>
[Trait("Feature", "cilium")]
public sealed class CiliumVerdictTests
{
    private const string Cluster = """
        {kind: Node, metadata: {name: node-1}, status: {addresses: [{address: "172.31.78.1"}]}}
        ---
        {kind: Node, metadata: {name: node-2}, status: {addresses: [{address: "172.31.78.2"}]}}
        ---
        {kind: Service, metadata: {name: cli, namespace: default}, spec: {selector: {app: cli}}}
        ---
        {kind: Service, metadata: {name: outside, namespace: default}, spec: {}}
        ---
        kind: EndpointSlice
        metadata: {name: outside, namespace: default, labels: {kubernetes.io/service-name: outside}}
        endpoints: [{addresses: ["198.51.100.2"]}]
        """;

    /// <summary>The cases in which Fabric allows less. Each has a note that says so.</summary>
    private static readonly string[] s_narrower =
    [
        "NetworkPolicy: subject by a label that identities omit", "toServices of a missing Service, with ports", "to host", "to remote-node", "deny to host",
    ];

    /// <summary>The measurements are of IPv4. These replacements state the same cases in IPv6.</summary>
    private static readonly (string V4, string V6)[] s_toV6 =
    [
        ("0.0.0.0/0", "::/0"), ("10.0.0.0/8", "fd00::/32"), ("10.0.0.0/16", "fd00::/48"), ("10.0.1.0/24", "fd00:0:0:1::/64"),
        ("10.0.2.0/24", "fd00:0:0:2::/64"), ("10.0.1.", "fd00:0:0:1::"), ("10.0.2.", "fd00:0:0:2::"), ("172.31.78.0/24", "fd31::/64"), ("172.31.78.", "fd31::"),
        ("198.51.100.0/24", "2001:db8::/64"), ("198.51.100.", "2001:db8::"), ("\"type\":8", "\"family\":\"IPv6\",\"type\":128"), ("icmp/8", "icmpv6/128"),
    ];

    private static readonly Dictionary<string, JsonElement> s_cases = YamlObjects
        .Read(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Fixtures", "cilium-verdicts.yaml"))).Single().Object.ItemsAt("cases")
        .ToDictionary(entry => entry.TextAt("case")!);

    private bool _isV6;

    public static TheoryData<string, bool> Cases { get; } = s_cases.Keys.Aggregate(new TheoryData<string, bool>(), (all, name) =>
    {
        all.Add(name, false);
        all.Add(name, true);
        return all;
    });

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_converted_policy_has_Ciliums_verdicts_or_a_note_and_is_never_wider(string name, bool isV6)
    {
        _isV6 = isV6;
        var policies = string.Concat(s_cases[name].ItemsAt("policies").Select(policy => $"\n---\n{policy.GetRawText()}"));
        var podCidr = isV6 ? "enable-ipv6=true cluster-pool-ipv6-cidr=fd00::/48" : "cluster-pool-ipv4-cidr=10.0.0.0/16";
        var conversion = new ConvertedPolicies(InFamily(Cluster + policies), podCidr);
        var cluster = CreateCluster();
        foreach (var policy in conversion.InEffect)
            cluster.Policy(policy);

        var differences = (
            from row in s_cases[name].ItemsAt("cilium")
            from source in TextsOf(row, "source")
            from target in TextsOf(row, "destination")
            from port in TextsOf(row, "ports")
            // A node's connections to its own pods are exempt from policies.
            where source != "own-node"
            let isAllowed = cluster.Allows(AddressOf(source, isSource: true), AddressOf(target, isSource: false), PortOf(target, port))
            where isAllowed != (row.TextAt("verdict") == "allow")
            select (IsWider: isAllowed, Text: $"{source} → {target} {port}")).ToArray();

        Assert.Empty(differences.Where(difference => difference.IsWider).Select(difference => difference.Text));
        if (s_narrower.Contains(name))
            Assert.True(differences.Length > 0 && conversion.Output.Notes.Any(note => note.Kind != NoteKind.Information));
        else
            Assert.Empty(differences.Select(difference => difference.Text));
    }

    [Fact]
    public void All_measured_cases_are_there() => Assert.Equal(55, s_cases.Count);

    private static IEnumerable<string> TextsOf(JsonElement row, string list) => row.ItemsAt(list).Select(item => $"{item}");

    private string InFamily(string text) => !_isV6 ? text : s_toV6.Aggregate(text, (all, pair) => all.Replace(pair.V4, pair.V6, StringComparison.Ordinal));

    /// <summary>Policies see a Service's endpoint and target port.</summary>
    private string PortOf(string target, string port) =>
        target.StartsWith("svc/", StringComparison.Ordinal) ? "tcp/8080" : port == "icmp" ? InFamily("icmp/8") : port;

    private string AddressOf(string party, bool isSource) => InFamily(party switch
    {
        // A node's packets come from the second address of its pod CIDR.
        "other-node" => isSource ? "10.0.2.2" : "172.31.78.2",
        "own-node" => "172.31.78.1",
        "lan-host" => "172.31.78.200",
        "api-server" => "172.31.78.254",
        "far-host" or "svc/outside" => "198.51.100.2",
        "svc/cli" => "default/cli-remote",
        _ => party.Contains('/', StringComparison.Ordinal) ? party : $"default/{party}",
    });

    private TestCluster CreateCluster() => new TestCluster()
        .Namespace("default", "kubernetes.io/metadata.name=default").Namespace("two", "kubernetes.io/metadata.name=two,team=b")
        .PodNetwork(InFamily("10.0.0.0/16")).ApiServer(InFamily("172.31.78.254"))
        .Node("node-1", "", InFamily("172.31.78.1")).Node(InFamily("172.31.78.1"), InFamily("10.0.1.0/24"))
        .Node("node-2", "", InFamily("172.31.78.2")).Node(InFamily("172.31.78.2"), InFamily("10.0.2.0/24"))
        .Pod("default/srv", "app=srv,statefulset.kubernetes.io/pod-name=srv", InFamily("10.0.1.10"), "web=tcp/8080")
        .Pod("default/cli", "app=cli,statefulset.kubernetes.io/pod-name=cli", InFamily("10.0.1.11"))
        .Pod("default/cli-remote", "app=cli", InFamily("10.0.2.10"))
        .Pod("default/robot", "app=robot", InFamily("10.0.2.11")).ServiceAccount("default/robot", "robot")
        .Pod("two/cli", "app=cli", InFamily("10.0.2.12"));
}
