using System.Net;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A node with the flows of k-vswitch, in its tables, for a pod of its own and the block of Fabric's node.</summary>
public sealed class VSwitchNode : IDisposable
{
    public const string PodAddress = "10.244.200.5";

    private const string Bridge = "k-vswitch0";
    private const string Link = "fabt-old";
    private const string Mac = "aa:bb:cc:dd:ee:ff";

    private const string AnswerArp = "move:NXM_OF_ETH_SRC[]->NXM_OF_ETH_DST[],mod_dl_src:02:00:00:00:00:01,load:2->NXM_OF_ARP_OP[],"
        + "move:NXM_NX_ARP_SHA[]->NXM_NX_ARP_THA[],move:NXM_OF_ARP_SPA[]->NXM_OF_ARP_TPA[],load:0x020000000001->NXM_NX_ARP_SHA[],"
        + "load:0x0af4c801->NXM_OF_ARP_SPA[],in_port";

    private readonly LabNode _node;
    private readonly LabNamespace _pod = LabNamespace.Create("old");

    public VSwitchNode(ChangingOverLab lab, string overlay = "vxlan")
    {
        _node = LabNode.Create(lab.Underlay);
        _node.Ovs.AddBridge(Bridge);
        _node.Ovs.Vsctl("add-port", Bridge, "overlay0", "--", "set", "Interface", "overlay0", $"type={overlay}", "options:remote_ip=flow",
            "options:key=flow", "ofport_request=1");
        _node.Namespace.Ip("link", "add", Link, "mtu", "1450", "type", "veth", "peer", "name", "eth0", "address", Mac, "mtu", "1450", "netns", _pod.Name);
        _node.Namespace.Ip("link", "set", Link, "up");
        if (!_node.Ovs.Datapath.IsKernel)
            _node.Namespace.DropAtIngress(Link);
        _node.Ovs.Vsctl("add-port", Bridge, Link, "--", "set", "Interface", Link, "ofport_request=2");
        _pod.Run("sh", "-ec", $"""
            ethtool -K eth0 tx off >/dev/null
            ip link set eth0 up
            ip address add {PodAddress}/24 dev eth0
            ip route add default via 10.244.200.1
            """);
        var fabric = lab.First;
        _node.WaitUntilReaches(fabric.Lab.Address);
        _node.Ovs.OfctlWithInput($"""
            table=0,priority=1000,actions=resubmit(,10)
            table=10,priority=0,actions=resubmit(,20)
            table=20,priority=300,ip,nw_dst=10.244.200.0/24,actions=resubmit(,60)
            table=20,priority=100,ip,nw_dst=10.244.0.0/16,actions=resubmit(,30)
            table=20,priority=100,arp,actions=resubmit(,100)
            table=30,priority=150,ip,nw_dst={KubernetesLab.PodCidrOf(fabric)},actions=set_field:{fabric.Lab.Address}->tun_dst,output:1
            table=60,priority=100,ip,nw_dst={PodAddress},actions=mod_dl_dst:{Mac},output:2
            table=100,priority=500,arp,arp_op=1,arp_tpa=10.244.200.1,actions={AnswerArp}
            """, "-O", "OpenFlow13", "add-flows", Bridge, "-");
    }

    public IPAddress Address => _node.Address;

    public bool Pings(string address) => _pod.Pings(address);

    public void MustPing(string address) => _pod.MustPing(address);

    public void Dispose()
    {
        _pod.Dispose();
        _node.Dispose();
    }
}
