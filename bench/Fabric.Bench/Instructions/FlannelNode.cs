using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>
/// A dual-stack node as flannel's default manifest leaves it: the reference plugin <c>bridge</c>, a VXLAN device for each family, br_netfilter, and
/// iptables rules. flanneld only sets these up and forwards no packet, so it does not run.
/// </summary>
internal sealed class FlannelNode : IDisposable
{
    private const int Mtu = 1450;

    private readonly LabNode _node;

    public FlannelNode(LabUnderlay underlay)
    {
        _node = LabNode.Create(underlay);
        _node.Ovs.StopVswitchd();
        var (v4, v6) = (FamilyOf(isV6: false), FamilyOf(isV6: true));
        foreach (var family in (Family[])[v4, v6])
        {
            AddTunnel(family);
            AddRules(family);
        }
        Node.Namespace.Run("sysctl", "-w", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1",
            "net.bridge.bridge-nf-call-iptables=1", "net.bridge.bridge-nf-call-ip6tables=1");
        // What flannel's CNI plugin delegates.
        Cni = new CniPlugin(Path.Combine(Binaries.ReferencePlugins, "bridge"), $$"""
            {"cniVersion":"0.3.1","name":"cbr0","type":"bridge","mtu":{{Mtu}},"hairpinMode":true,"isGateway":true,"isDefaultGateway":true,"ipMasq":false,
             "ipam":{"type":"host-local","dataDir":"{{_node.Ovs.Folder}}","ranges":[[{"subnet":"{{v4.PodCidr}}"}],[{"subnet":"{{v6.PodCidr}}"}]],
                     "routes":[{"dst":"{{v4.ClusterCidr}}"},{"dst":"{{v6.ClusterCidr}}"}]}
            """, _node.Ovs.Folder, _node.Namespace);
    }

    public LabNode Node => _node;

    public CniPlugin Cni { get; }

    /// <summary>Adds the route, the neighbor and the forwarding entry for another node.</summary>
    public void AddPeer(FlannelNode peer)
    {
        foreach (var far in (Family[])[peer.FamilyOf(isV6: false), peer.FamilyOf(isV6: true)])
        {
            Node.Namespace.Ip("neighbor", "add", far.Network, "lladdr", far.Mac, "dev", far.Device, "nud", "permanent");
            Node.Namespace.Run("bridge", "fdb", "add", far.Mac, "dev", far.Device, "dst", far.Vtep, "self", "permanent");
            Node.Namespace.Ip("route", "add", far.PodCidr, "via", far.Network, "dev", far.Device, "onlink");
        }
    }

    public void Dispose() => _node.Dispose();

    private Family FamilyOf(bool isV6) => isV6
        ? new("flannel-v6.1", $"02:00:00:00:06:{_node.Index:x2}", $"{_node.AddressV6}", $"fd00:10:244:{_node.Index:x}::", 64, SmallCluster.PodCidrV6, true)
        : new("flannel.1", $"02:00:00:00:04:{_node.Index:x2}", $"{_node.Address}", $"10.244.{_node.Index}.0", 24, SmallCluster.PodCidr, false);

    private void AddTunnel(Family family)
    {
        // flannel leaves the port and the UDP checksums at the kernel's defaults.
        Node.Namespace.Ip("link", "add", family.Device, "address", family.Mac, "type", "vxlan", "id", "1", "local", family.Vtep,
            "dev", LabNode.UnderlayNic, "dstport", "8472", "nolearning", "udpcsum");
        Node.Namespace.Ip("address", "add", family.Network, "dev", family.Device);
        Node.Namespace.Ip("link", "set", family.Device, "up");
    }

    private void AddRules(Family family)
    {
        var (cluster, pods, multicast) = (family.ClusterCidr, family.PodCidr, family.IsV6 ? "ff00::/8" : "224.0.0.0/4");
        const string Masquerade = "-m comment --comment \"flanneld masq\" -j", Forward = "-m comment --comment \"flanneld forward\" -j";
        Node.Namespace.Run([family.IsV6 ? "ip6tables-restore" : "iptables-restore", "--noflush"], null, $"""
            *nat
            :FLANNEL-POSTRTG - [0:0]
            -A POSTROUTING {Masquerade} FLANNEL-POSTRTG
            -A FLANNEL-POSTRTG -m mark --mark 0x4000/0x4000 {Masquerade} RETURN
            -A FLANNEL-POSTRTG -s {pods} -d {cluster} {Masquerade} RETURN
            -A FLANNEL-POSTRTG -s {cluster} -d {pods} {Masquerade} RETURN
            -A FLANNEL-POSTRTG ! -s {cluster} -d {pods} {Masquerade} RETURN
            -A FLANNEL-POSTRTG -s {cluster} ! -d {multicast} {Masquerade} MASQUERADE --random-fully
            -A FLANNEL-POSTRTG ! -s {cluster} -d {cluster} {Masquerade} MASQUERADE --random-fully
            COMMIT
            *filter
            :FLANNEL-FWD - [0:0]
            -A FORWARD {Forward} FLANNEL-FWD
            -A FLANNEL-FWD -s {cluster} {Forward} ACCEPT
            -A FLANNEL-FWD -d {cluster} {Forward} ACCEPT
            COMMIT

            """);
    }

    /// <param name="Network">The first address of the node's pod CIDR, which its VXLAN device has.</param>
    private sealed record Family(string Device, string Mac, string Vtep, string Network, int PrefixLength, string ClusterCidr, bool IsV6)
    {
        public string PodCidr => $"{Network}/{PrefixLength}";
    }
}
