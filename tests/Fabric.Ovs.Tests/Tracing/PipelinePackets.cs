using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.Ovs.Tests.Tracing;

/// <summary>
/// Random packets for the node of docs/ovs-pipeline.md: mostly honest ones, so that they get far, with something wrong here and there.
/// </summary>
internal sealed class PipelinePackets(int seed)
{
    private const string Pod = "0a:58:0a:f4:01:0b";
    private const string Router = "0a:fa:b0:00:00:01";
    private const string Gateway = "0a:fa:b0:00:01:01";

    private static readonly string[] Four =
        ["10.244.1.1", "10.244.1.2", "10.244.1.11", "10.244.1.20", "10.244.1.20", "10.244.1.99", "10.244.2.5", "10.244.9.9", "8.8.8.8", "172.30.0.1", "172.30.0.2"];

    private static readonly string[] Six =
    [
        "fd00:10:244:1::1", "fd00:10:244:1::2", "fd00:10:244:1::b", "fd00:10:244:1::14", "fd00:10:244:1::99", "fd00:10:244:2::5", "fd00:10:244:9::9",
        "2001:db8::1",
    ];

    // Not +rel+rpl: two flows of one priority and with the same actions match it, and which one counts is left open by OpenFlow.
    private static readonly CtStates[] States = [CtStates.New, CtStates.Est, CtStates.Est | CtStates.Rpl, CtStates.Rel, CtStates.Inv];

    private readonly Random _random = new(seed);

    internal (Packet Packet, ConnectionState[] Connections) Next()
    {
        var (port, mac, four, six) = _random.Next(3) switch
        {
            0 => ("in_port=11", Pod, "10.244.1.11", "fd00:10:244:1::b"),
            1 => ("in_port=2", Gateway, Of("10.244.1.2", "8.8.8.8", "10.244.1.20"), Of("fd00:10:244:1::2", "2001:db8::1", "fd00:10:244:1::14")),
            _ => (Tunnel(), Router, "10.244.2.5", "fd00:10:244:2::5"),
        };
        if (One(20)) port = Of("in_port=77", "in_port=LOCAL", "in_port=12");
        var source = One(12) ? Pod.Replace('b', 'c') : mac;
        var target = One(12) ? Of("ff:ff:ff:ff:ff:ff", Pod) : Router;
        var packet = Packet.Parse($"{port},dl_src={source},dl_dst={target},{Body(source, four, six)}");
        if (One(25)) packet = packet.With(OxmField.VlanVid, 0x1064);
        return (packet, One(5) ? [] : [new ConnectionState(Of(States), (uint)_random.Next(2))]);
    }

    private string Tunnel() =>
        $"in_port=1,tun_id={(One(8) ? "0x1b59" : "0x1b58")},tun_src={(One(8) ? "172.30.0.3" : "172.30.0.2")},tun_dst=172.30.0.1";

    private string Body(string mac, string four, string six)
    {
        if (One(12)) four = Of(Four);
        if (One(12)) six = Of(Six);
        // Few random packets would match all clauses of the example's one rule.
        if (One(10))
            return One(2) ? $"tcp,nw_src={four},nw_dst=10.244.1.20,tp_dst=5432" : $"tcp6,ipv6_src={six},ipv6_dst=fd00:10:244:1::14,tp_dst=5432";
        return _random.Next(10) switch
        {
            0 => $"arp,arp_op={_random.Next(1, 3)},arp_spa={(One(5) ? "0.0.0.0" : four)},arp_tpa={Of(Four)},arp_sha={mac}",
            1 => $"icmp6,ipv6_src={(One(5) ? "::" : One(4) ? "fe80::858:aff:fef4:10b" : six)},ipv6_dst=ff02::1:ff00:1," +
                $"icmp_type=135,icmp_code=0,nd_target={Of(Six)},nd_sll={mac}",
            2 => $"icmp6,ipv6_src={six},ipv6_dst={Of(Six)},icmp_type={Of("128", "133", "134", "136", "137")}{Ttl()}",
            < 5 => $"{Of("tcp6", "udp6", "sctp6")},ipv6_src={six},ipv6_dst={Of(Six)},tp_dst={Of("80", "4789", "5432", "40000")}{Ttl()}",
            5 => $"ip,nw_proto={Of("1", "47", "50")},nw_src={four},nw_dst={Of(Four)}{Ttl()}",
            _ => $"{Of("tcp", "udp", "sctp")},nw_src={four},nw_dst={Of(Four)},tp_src=999,tp_dst={Of("80", "4789", "5432", "40000")}{Ttl()}",
        };
    }

    private string Ttl() => One(10) ? ",nw_ttl=1" : "";

    private bool One(int inHow) => _random.Next(inHow) == 0;

    private T Of<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
