using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.Node.Tests.OvsCni.FilteredPod;

namespace Fabric.Node.Tests.OvsCni;

/// <summary>The flows of a filter bridge, with real packets between a pod and another host.</summary>
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
[Trait("Feature", "policies")]
public sealed class FilterTrafficTests
{
    /// <summary>How long to wait for a packet that must not arrive.</summary>
    private static readonly TimeSpan s_silence = TimeSpan.FromMilliseconds(300);

    private static readonly NetworkName s_network = new("ovs.lan");

    [SkippableFact]
    public async Task Rules_decide_by_peer_and_port_in_both_families()
    {
        using var lab = await StartAsync();
        Assert.False(lab.Other.Pings(Address));

        await lab.ApplyAsync(Isolated(ingress: true, egress: false),
            [Ingress(1, ["other"], "tcp/80", "tcp/8000-8010"), Ingress(2, ["far"], "tcp/80", "tcp/81")]);
        foreach (var address in (string[])[Address, AddressV6])
            await MustReachOnlyAsync(lab.Other, address, open: [80, 8005], closed: [81, 8011]);
        await MustReachOnlyAsync(lab.Pod, OtherAddress, open: [81], closed: []);

        await lab.ApplyAsync(Isolated(ingress: true, egress: false), [Ingress(1, ["far"], "tcp"), Ingress(2, null, "udp")]);
        await MustReachOnlyAsync(lab.Other, Address, open: [], closed: [80]);
        await lab.ApplyAsync(Isolated(ingress: true, egress: false), [Ingress(1, ["everywhere"])]);
        await MustReachOnlyAsync(lab.Other, Address, open: [80], closed: []);
        await MustReachOnlyAsync(lab.Other, AddressV6, open: [], closed: [80]);

        await lab.ApplyAsync(Isolated(ingress: true, egress: false), [Ingress(1, ["all but other"]), Ingress(2, ["all but far"], "tcp/81")]);
        foreach (var address in (string[])[Address, AddressV6])
            await MustReachOnlyAsync(lab.Other, address, open: [81], closed: [80]);

        var namedPort = Isolated(ingress: true, egress: false) with { Rules = [new AppliedRule(1, new PortRange(PortRange.Tcp, 90))] };
        await lab.ApplyAsync(namedPort, [Ingress(1, null) with { HasNamedPorts = true }]);
        await MustReachOnlyAsync(lab.Other, Address, open: [90], closed: [80]);
        await lab.ApplyAsync(Isolated(ingress: false, egress: true), [Egress(1, ["with a port"]) with { HasNamedPorts = true }]);
        foreach (var address in (string[])[OtherAddress, OtherAddressV6])
            await MustReachOnlyAsync(lab.Pod, address, open: [70], closed: [71]);
        await MustReachOnlyAsync(lab.Other, Address, open: [80], closed: []);
    }

    [SkippableTheory]
    [InlineData(Address)]
    [InlineData(AddressV6)]
    public async Task Fragments_replies_and_ICMP_errors_follow_their_connection(string address)
    {
        using var lab = await StartAsync();
        await lab.ApplyAsync(Isolated(ingress: true, egress: true), [Ingress(1, ["other"], "udp/53", "udp/54")]);
        using Socket server = Open(lab.Pod, address, ProtocolType.Udp), denied = Open(lab.Pod, address, ProtocolType.Udp);
        using Socket client = Open(lab.Other, address, ProtocolType.Udp), refused = Open(lab.Other, address, ProtocolType.Udp);
        server.Bind(At(address, 53));
        denied.Bind(At(address, 55));
        var buffer = new byte[5000];

        foreach (var bytes in (int[])[4000, 10, 4000])
        {
            await client.SendToAsync(new byte[bytes], At(address, 55));
            await client.SendToAsync(new byte[bytes], At(address, 53));
            var request = await server.ReceiveFromAsync(buffer, At(address, 0)).WaitAsync(LabWait.DefaultDeadline);
            await server.SendToAsync(buffer.AsMemory(0, request.ReceivedBytes), request.RemoteEndPoint);
            Assert.Equal(bytes, await client.ReceiveAsync(buffer).WaitAsync(LabWait.DefaultDeadline));
        }
        Assert.Equal(0, denied.Available);

        await lab.ApplyAsync(Isolated(ingress: true, egress: true), [Ingress(1, ["other"], "udp/54")]);
        var fragments = ReceivedFragments();
        await client.SendToAsync(new byte[4000], At(address, 53));
        await refused.ConnectAsync(At(address, 54));
        await refused.SendAsync(new byte[1]);
        var error = await Assert.ThrowsAsync<SocketException>(() => refused.ReceiveAsync(buffer).WaitAsync(LabWait.DefaultDeadline));
        Assert.Equal(SocketError.ConnectionRefused, error.SocketErrorCode);
        Assert.Equal(fragments, ReceivedFragments());

        string ReceivedFragments() => lab.Pod.Run("nstat", "-asz", "IpReasmReqds", "Ip6ReasmReqds");
    }

    [SkippableFact]
    public async Task No_address_or_VLAN_tag_takes_a_packet_past_the_egress_rules()
    {
        using var lab = await StartAsync();
        await lab.ApplyAsync(Isolated(ingress: false, egress: true), [Egress(1, ["far"])]);
        using var capture = await PacketCapture.StartAsync(lab.Other, "net1");

        lab.SendFromPod("203.0.113.9:1000", "192.0.2.2:53", "forbidden"u8);
        lab.SendFromPod("192.0.2.1:1000", "192.0.2.2:53", "forbidden"u8, 10);
        lab.SendFromPod("192.0.2.1:1000", "192.0.2.2:53", "forbidden"u8, 0, 10);
        lab.SendFromPod("192.0.2.1:1000", "192.0.2.2:53", "forbidden"u8, 10, 20, 30);
        lab.SendFromPod("192.0.2.1:68", "192.0.2.2:67", "forbidden"u8);
        // The pod begins an allowed connection in the other host's name, and then sends its reply.
        lab.SendFromPod("192.0.2.2:53", "198.51.100.7:1000", "allowed"u8);
        lab.SendFromPod("198.51.100.7:1000", "192.0.2.2:53", "forbidden"u8);
        lab.SendFromPod("0.0.0.0:68", "255.255.255.255:67", "discover"u8);
        lab.SendFromPod("192.0.2.1:1000", "198.51.100.7:53", "tagged"u8, 10);

        LabWait.Until(() => capture.Contains("allowed"u8) && capture.Contains("discover"u8) && capture.Contains("tagged"u8), "the allowed frames arrive");
        Assert.False(capture.Contains("forbidden"u8));
    }

    [SkippableTheory]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [Trait("Tier", "release")]
    public async Task A_server_in_the_pod_continues_an_allowed_connection_that_conntrack_lacks_and_no_other(bool readsSockets, bool isEgressIsolated)
    {
        using var lab = await StartAsync();
        await lab.ApplyAsync(Isolated(ingress: true, egress: false), [Ingress(1, null)]);
        using var allowed = await Connection.OpenAsync(lab, 80);
        using var forbidden = await Connection.OpenAsync(lab, 81);

        await lab.ApplyAsync(Isolated(ingress: true, isEgressIsolated), [Ingress(1, ["other"], "tcp/80")], readsSockets);
        lab.LoseConntrack();

        Assert.True(await ArrivesAsync(allowed.Server, allowed.Client, LabWait.DefaultDeadline));
        Assert.True(await ArrivesAsync(allowed.Client, allowed.Server, LabWait.DefaultDeadline));
        Assert.False(await ArrivesAsync(forbidden.Server, forbidden.Client, s_silence));
        Assert.False(await ArrivesAsync(forbidden.Client, forbidden.Server, s_silence));

        await lab.ApplyAsync(Isolated(ingress: true, egress: false), []);
        Assert.False(await ArrivesAsync(allowed.Server, allowed.Client, s_silence));
    }

    private static PodPolicies Isolated(bool ingress, bool egress) => new("default", "db", s_network, false, ingress, egress, []);

    private static PolicyRule Ingress(uint id, ImmutableArray<string>? peers, params string[] ports) => new(
        id, new PolicyRef("MultiNetworkPolicy", "default", "db"), "ingress[0]", PolicyDirection.Ingress, PolicyTier.NetworkPolicy, 0, PolicyAction.Accept,
        s_network, peers, ports.Length == 0 ? null : [.. ports.Select(p => PortRange.Parse(p))]);

    private static PolicyRule Egress(uint id, ImmutableArray<string> peers) => Ingress(id, peers) with { Direction = PolicyDirection.Egress };

    private static IPEndPoint At(string address, int port) => new(IPAddress.Parse(address), port);

    /// <summary>No server listens, so a connection that is refused has arrived.</summary>
    private static async Task MustReachOnlyAsync(LabNamespace from, string address, int[] open, int[] closed)
    {
        foreach (var port in open)
        {
            var error = await Assert.ThrowsAsync<SocketException>(() => ConnectAsync(port, LabWait.DefaultDeadline));
            Assert.Equal(SocketError.ConnectionRefused, error.SocketErrorCode);
        }
        foreach (var port in closed)
            await Assert.ThrowsAsync<OperationCanceledException>(() => ConnectAsync(port, s_silence));

        async Task ConnectAsync(int port, TimeSpan timeout)
        {
            using var socket = Open(from, address, ProtocolType.Tcp);
            using var deadline = new CancellationTokenSource(timeout);
            await socket.ConnectAsync(At(address, port), deadline.Token);
        }
    }

    private static async Task<bool> ArrivesAsync(Socket from, Socket to, TimeSpan timeout)
    {
        await from.SendAsync(new byte[1]);
        return to.Poll(timeout, SelectMode.SelectRead) && await to.ReceiveAsync(new byte[1]) == 1;
    }

    /// <summary>A connection from the other host to a server in the pod.</summary>
    private sealed record Connection(Socket Listener, Socket Client, Socket Server) : IDisposable
    {
        public static async Task<Connection> OpenAsync(FilteredPod lab, int port)
        {
            var (listener, client) = (Open(lab.Pod, Address, ProtocolType.Tcp), Open(lab.Other, Address, ProtocolType.Tcp));
            listener.Bind(At(Address, port));
            listener.Listen();
            await client.ConnectAsync(At(Address, port)).WaitAsync(LabWait.DefaultDeadline);
            return new Connection(listener, client, await listener.AcceptAsync().WaitAsync(LabWait.DefaultDeadline));
        }

        public void Dispose()
        {
            Listener.Dispose();
            Client.Dispose();
            Server.Dispose();
        }
    }
}
