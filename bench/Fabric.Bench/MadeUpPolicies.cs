using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Bench;

/// <summary>
/// A cluster of 1,000 nodes with 100 pods each. Its 1,000 namespaces belong to 20 teams, and have ten applications of ten pods. A node has ten pods of each
/// of ten namespaces, one of each application.
/// </summary>
/// <remarks>
/// Each policy lets another application of its namespace and a block of addresses in to two ports of an application. Every tenth is for the whole namespace
/// instead, and also lets in an application of all namespaces of a team.
/// </remarks>
internal sealed class MadeUpPolicies(int policies)
{
    public const int Pods = 100_000;
    private const int Namespaces = 1_000;
    private const int PodsOfNamespace = Pods / Namespaces;
    private const int Applications = 10;
    private const int Teams = 20;

    public int Count => policies;

    public static IEnumerable<(string Name, ImmutableSortedDictionary<string, string> Labels)> AllNamespaces =>
        Enumerable.Range(0, Namespaces).Select(i => (NamespaceOf(i), Labels(("team", i % Teams))));

    public static IEnumerable<PodInfo> AllPods => Enumerable.Range(0, Pods).Select(PodAt);

    /// <summary>The pods of the first node.</summary>
    public static IEnumerable<PodInfo> OwnPods => Enumerable.Range(0, Pods).Where(i => NodeOf(i) == 0).Select(PodAt);

    /// <summary>A pod of the second node that a policy lets in to port 80 of the first node's first pod.</summary>
    public static PodInfo AllowedPeer => PodAt(Applications + 1);

    /// <summary>The policies as the API gives them.</summary>
    public IEnumerable<NetworkPolicyObject> Objects => Enumerable.Range(0, policies).Select(i => PolicyAt(i, 443));

    /// <summary>A policy that selects pods of the first node, with another port than it had.</summary>
    public static NetworkPolicyObject Changed(int round) => PolicyAt(round % 10, 1_000 + round);

    /// <summary>A pod of another node that a policy lets in to pods of the first one, with its application's label or with another.</summary>
    public static PodInfo Relabelled(int round, bool isMember)
    {
        var pod = PodAt(round % 10 * PodsOfNamespace + Applications * (1 + round % 9) + 1);
        return isMember ? pod : pod with { Labels = pod.Labels.SetItem("app", "none") };
    }

    private static string NamespaceOf(int number) => $"ns-{number}";

    private static int NodeOf(int pod) => pod / PodsOfNamespace / 10 * 10 + pod % PodsOfNamespace / 10;

    private static PodInfo PodAt(int i)
    {
        var address = IpAddress.V4(0x0A80_0000u + ((uint)NodeOf(i) << 8) + 3 + (uint)(i / PodsOfNamespace % 10 * 10 + i % 10));
        return new PodInfo(NamespaceOf(i / PodsOfNamespace), $"pod-{i}", Labels(("app", i % Applications), ("pod-template-hash", i)), [address],
            [new NamedPort("http", new PortRange(PortRange.Tcp, 8080))]);
    }

    private static NetworkPolicyObject PolicyAt(int i, int port)
    {
        var (ns, application) = (i % Namespaces, i / Namespaces % Applications);
        var isWide = (ns + application) % 10 == 0;
        var subject = isWide ? "{}" : $$$"""{"matchLabels":{"app":"{{{application}}}"} }""";
        var team = isWide
            ? $$$""",{"namespaceSelector":{"matchLabels":{"team":"{{{i / 10 % Teams}}}"} },"podSelector":{"matchLabels":{"app":"{{{application}}}"} }}"""
            : "";
        var spec = $$$"""
            {"podSelector":{{{subject}}},"policyTypes":["Ingress"],
             "ingress":[{"from":[{"podSelector":{"matchLabels":{"app":"{{{(application + 1) % Applications}}}"} }},
                                 {"ipBlock":{"cidr":"192.0.2.0/24"}}{{{team}}}],
                         "ports":[{"port":80},{"port":{{{port}}} }]}]}
            """;
        return new NetworkPolicyObject(new ObjectMeta($"policy-{i}", NamespaceOf(ns)), JsonDocument.Parse(spec).RootElement);
    }

    private static ImmutableSortedDictionary<string, string> Labels(params ReadOnlySpan<(string Key, int Value)> labels)
    {
        var made = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var (key, value) in labels)
            made[key] = value.ToString(System.Globalization.CultureInfo.InvariantCulture);
        return made.ToImmutable();
    }
}
