using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>A node's two test pods. A NetworkPolicy lets only the open pods connect to the isolated ones, and only to one port.</summary>
internal sealed record TestNode(string Name, TemporaryPod Open, TemporaryPod Isolated, int Mtu);

/// <summary>A packet that a test pod sends for one check.</summary>
/// <param name="Peer">The destination's node; null for a Service.</param>
internal sealed record PodProbe(string Check, string Node, TemporaryPod Source, string? Peer, Probe Probe);

/// <summary>The packets that test pods send. Each node sends to the next one, so their number grows with the nodes, and not with pairs of them.</summary>
/// <param name="serviceName">Null if the cluster has no DNS.</param>
/// <param name="isRouted">Whether pods have the MTU of direct routing (no encapsulation), which is too large for tunnels.</param>
internal sealed class PodProbes(ImmutableArray<TestNode> nodes, ImmutableArray<IpAddress> clusterIps, string? serviceName, bool hasPolicies,
    bool isRouted = false)
{
    public const string SameNode = "same-node", AcrossNodes = "across-nodes", FullMtu = "full-mtu", Fragments = "fragments", Services = "services",
        Dns = "dns", Policies = "policies";

    public const int Port = 8080;

    private const int DeniedPort = 8081;

    public static ImmutableArray<Listener> Listeners { get; } = [new(IsUdp: false, Port), new(IsUdp: true, Port), new(IsUdp: false, DeniedPort)];

    public IEnumerable<CheckResult> Skipped
    {
        get
        {
            if (nodes.Length == 1)
                yield return CheckResult.Skip(AcrossNodes, "only one node has test pods");
            if (serviceName is null)
                yield return CheckResult.Skip(Dns, "kube-system has no Service with the label k8s-app=kube-dns");
            if (!hasPolicies)
                yield return CheckResult.Skip(Policies, "network-policy is off");
        }
    }

    public IEnumerable<PodProbe> All() => nodes.SelectMany((node, i) => ProbesFrom(node, nodes[(i + 1) % nodes.Length]));

    private IEnumerable<PodProbe> ProbesFrom(TestNode node, TestNode next)
    {
        PodProbe NewProbe(string check, TestNode? peer, Probe probe) => new(check, node.Name, check == Policies ? node.Open : node.Isolated, peer?.Name, probe);

        foreach (var address in node.Open.Addresses)
            yield return NewProbe(SameNode, node, new Probe(ProbeKind.Tcp, address, Port));
        var mtu = Math.Min(node.Mtu, next.Mtu);
        foreach (var address in next.Open.Addresses)
        {
            if (next != node)
                yield return NewProbe(AcrossNodes, next, new Probe(ProbeKind.Tcp, address, Port));
            yield return NewProbe(FullMtu, next, new Probe(ProbeKind.UdpWhole, address, Port, mtu, FollowsPathMtu: isRouted));
            yield return NewProbe(Fragments, next, new Probe(ProbeKind.Udp, address, Port, Math.Min(mtu * 5 / 2, 60_000)));
        }
        foreach (var address in clusterIps)
        {
            yield return NewProbe(Services, null, new Probe(ProbeKind.Tcp, address, Port));
            yield return NewProbe(Services, null, new Probe(ProbeKind.Udp, address, Port));
            if (serviceName is not null)
                yield return NewProbe(Dns, null, new Probe(ProbeKind.Dns, address, 0, Name: serviceName));
        }
        foreach (var address in hasPolicies ? next.Isolated.Addresses : [])
        {
            yield return NewProbe(Policies, next, new Probe(ProbeKind.Tcp, address, Port));
            yield return NewProbe(Policies, next, new Probe(ProbeKind.TcpDenied, address, DeniedPort));
        }
    }
}
