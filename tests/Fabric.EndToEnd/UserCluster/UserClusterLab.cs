using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>
/// A dual-stack cluster as kubeadm leaves it, on the kernel datapath and cgroup v2: kube-proxy runs, and no network plugin does. Each node has a second NIC,
/// which leads to a router.
/// </summary>
public sealed class UserClusterLab : RoutingGuideLab
{
    /// <summary>The address in docs/guides/bgp.md.</summary>
    internal const string RouterAddress = "192.0.2.254";

    private const string RouterBridge = "fabt-router";

    protected override string PodCidrs => LabKubernetes.DualStackPodCidrs;

    protected override string ServiceCidrs => LabKubernetes.DualStackServiceCidrs;

    protected override bool HasIpv6Underlay => true;

    protected override string? Missing => LabDatapath.Default.IsKernel ? base.Missing : "needs the kernel datapath: make test-all SHARD=kernel-cluster runs it";

    /// <summary>Adds what the cluster has before Fabric is installed. Only kube-proxy's ConfigMap names the pod CIDRs. The router is on the underlay.</summary>
    /// <returns>CoreDNS.</returns>
    internal IDisposable Prepare()
    {
        var wire = Underlay.Namespace;
        ServiceLab.MakeOutside(Underlay, ipv6: true);
        wire.Ip("link", "add", RouterBridge, "up", "type", "bridge");
        wire.Ip("address", "add", $"{RouterAddress}/24", "dev", RouterBridge);
        foreach (var node in Nodes.Cast<LabNode>())
        {
            wire.Ip("link", "add", $"fabt-rack{node.Index}", "up", "master", RouterBridge, "type", "veth", "peer", "name", "eth1", "netns", node.Namespace.Name);
            // kubeadm's preflight checks require forwarding.
            node.Namespace.Run("sh", "-ec", $"""
                ip address add 192.0.2.{node.Index}/24 dev eth1
                ip link set eth1 up
                ip route add default via {ServiceLab.OutsideV6}
                sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
                """);
        }
        WaitForNodeObjects();
        LabKubeadm.InstallKubeProxy(Cluster, PodCidrs);
        return LabCoreDns.Start(Cluster, Underlay, ServiceLab.Outside);
    }

    protected override void StartProxy(ILabNode node)
    {
    }

    protected override void Load(LabContainerd runtime)
    {
        base.Load(runtime);
        LabKubeadm.LoadKubeProxy(runtime);
    }
}
