using System.Net;
using System.Net.Sockets;
using Fabric.Linux.Conntrack;

namespace Fabric.Linux.Tests;

public sealed class HostConnectionsTests
{
    private const string Pod = "10.0.0.2", Other = "10.0.0.3", Service = "10.96.0.1", PodV6 = "fd00::2", OtherV6 = "fd00::3";

    [SkippableFact]
    public void An_addresses_connections_are_forgotten_as_client_and_behind_a_service_and_no_others()
    {
        using var host = Host();
        Send(host, Pod, Other, 1);
        Send(host, Other, Service, 2);
        Send(host, Other, Other, 3);
        Send(host, PodV6, OtherV6, 4);
        Assert.Equal(4, Known(host).Length);

        using var connections = host.Handle.Run(HostConnections.Open);
        Assert.Equal(2, connections.ForgetInZones([(0, IPAddress.Parse(Pod))]));
        Assert.Equal(0, connections.ForgetInZones([(0, IPAddress.Parse(Pod))]));
        Assert.Equal(2, Known(host).Length);
        Assert.Equal(1, connections.ForgetInZones([(0, IPAddress.Parse(PodV6))]));
        Assert.Contains("dport=3", Assert.Single(Known(host)), StringComparison.Ordinal);
    }

    [SkippableFact]
    public void Datagrams_that_go_elsewhere_than_a_new_translation_are_forgotten_and_no_others()
    {
        using var host = Host();
        Send(host, Other, Service, 5);
        Send(host, Other, Other, 5);
        Send(host, Other, Other, 6);
        Send(host, OtherV6, PodV6, 5);
        using var connections = host.Handle.Run(HostConnections.Open);
        var pod = IPAddress.Parse(Pod);
        var asked = new List<string>();

        Assert.Equal(1, connections.ForgetDatagrams(5, (to, from) =>
        {
            asked.Add($"{to} {from}");
            return to.AddressFamily == AddressFamily.InterNetwork && !from.Equals(pod);
        }));

        Assert.Equal([$"{Other} {Other}", $"{Service} {Pod}", $"{PodV6} {PodV6}"], asked.Order(StringComparer.Ordinal));
        Assert.Equal(3, Known(host).Length);
        Assert.Equal(0, connections.ForgetDatagrams(5, (to, _) => to.Equals(IPAddress.Parse(Other))));
    }

    [SkippableFact]
    public void Connections_that_leave_under_an_address_are_forgotten_and_its_own_are_not()
    {
        using var host = Host();
        host.Exec("nft", $$"""
            add chain ip t out { type nat hook postrouting priority 100; }
            add rule ip t out ip saddr {{Other}} udp dport 8 snat to {{Pod}}
            """);
        Send(host, Other, Service, 8);
        Send(host, Pod, Other, 9);
        using var connections = host.Handle.Run(HostConnections.Open);

        Assert.Equal(1, connections.ForgetTranslatedTo(IPAddress.Parse(Pod)));
        Assert.Contains("dport=9", Assert.Single(Known(host)), StringComparison.Ordinal);
        Assert.Equal(0, connections.ForgetTranslatedTo(IPAddress.Parse(PodV6)));
    }

    [SkippableFact]
    public void Open_vswitchs_zones_are_left_alone()
    {
        using var host = Host();
        host.Exec("nft", "add rule ip t raw udp dport 7 ct zone set 7");
        Send(host, Pod, Other, 7);
        Assert.Contains("zone=7", Assert.Single(Known(host)), StringComparison.Ordinal);
        using var connections = host.Handle.Run(HostConnections.Open);
        Assert.Equal(0, connections.ForgetInZones([(0, IPAddress.Parse(Pod))]));
        Assert.Single(Known(host));
    }

    [SkippableTheory]
    [InlineData(0)]
    [InlineData(20)]
    public void An_address_is_forgotten_in_the_named_zone_alone_also_among_many(int further)
    {
        using var host = Host();
        host.Exec("nft", "add rule ip t raw udp dport { 7, 8 } ct zone set 4011; add rule ip t raw udp dport 9 ct zone set 2");
        Send(host, Pod, Other, 6);
        Send(host, Pod, Other, 7);
        Send(host, Other, Pod, 8);
        Send(host, Other, Other, 8);
        Send(host, Pod, Other, 9);
        using var connections = host.Handle.Run(HostConnections.Open);

        var count = connections.ForgetInZones(
            [(4011, IPAddress.Parse(Pod)), .. Enumerable.Range(1, further).Select(i => ((ushort)4011, IPAddress.Parse($"10.1.0.{i}")))]);

        Assert.Equal(2, count);
        Assert.DoesNotContain(Known(host), line => line.Contains("zone=4011", StringComparison.Ordinal) && line.Contains($"={Pod} ", StringComparison.Ordinal));
        Assert.Equal(3, Known(host).Length);
    }

    [SkippableFact]
    public void Waiting_events_are_read_in_order_and_up_to_the_limit()
    {
        using var host = Host();
        using var events = host.Handle.Run(ConntrackEvents.Open);
        var ports = new List<int>();
        for (var port = 1; port <= 100; port++)
            Send(host, port % 2 == 0 ? Pod : PodV6, port % 2 == 0 ? Other : OtherV6, port);

        int[] counts = [Read(max: 70), Read(max: 1000), Read(max: 1000)];

        Assert.Equal([70, 30, 0], counts);
        Assert.Equal(Enumerable.Range(1, 100), ports);

        int Read(int max) => events.Read(created => ports.Add(created.Entry.Original.DestinationPort), _ => Assert.Fail("nothing has ended"), max);
    }

    /// <summary>A host that tracks connections and translates a Service's address to the pod's, as kube-proxy does.</summary>
    private static ScratchNamespace Host()
    {
        ScratchNamespace.Require();
        Skip.IfNot(Tool.Exists("nft") && File.Exists("/proc/net/nf_conntrack"), "needs nft and /proc/net/nf_conntrack");
        var host = new ScratchNamespace();
        host.Exec("ip", "link", "set", "lo", "up");
        foreach (var address in new[] { Pod, Other, Service })
            host.Exec("ip", "address", "add", $"{address}/32", "dev", "lo");
        foreach (var address in new[] { PodV6, OtherV6 })
            host.Exec("ip", "address", "add", $"{address}/128", "dev", "lo", "nodad");
        host.Exec("nft", $$"""
            add table ip t
            add chain ip t raw { type filter hook output priority raw; }
            add chain ip t nat { type nat hook output priority -100; }
            add rule ip t nat ip daddr {{Service}} dnat to {{Pod}}
            add table ip6 t
            add chain ip6 t out { type filter hook output priority 0; }
            add rule ip6 t out ct state new accept
            """);
        return host;
    }

    private static void Send(ScratchNamespace host, string from, string to, int port) => host.Handle.Run(() =>
    {
        var source = IPAddress.Parse(from);
        using var socket = new Socket(source.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(source, 0));
        return socket.SendTo([1], new IPEndPoint(IPAddress.Parse(to), port));
    });

    /// <summary>Without those of ICMP, by which the host says that nobody listens.</summary>
    private static string[] Known(ScratchNamespace host) =>
        [.. host.Exec("cat", "/proc/net/nf_conntrack").Split('\n').Where(l => l.Contains(" udp ", StringComparison.Ordinal))];
}
