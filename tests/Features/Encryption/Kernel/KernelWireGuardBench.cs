using System.Net;
using System.Net.Sockets;
using Fabric.Contracts;
using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Linux;
using Fabric.Messages;

namespace Fabric.Kernel;

/// <summary>The tests' own network namespace is the machine. Its peer is another namespace, which <c>wg</c> configures.</summary>
internal sealed class KernelWireGuardBench : WireGuardBench, IAsyncDisposable
{
    public const int TunnelPort = 14_789;

    private const string Wire = "fabt-wgwire";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly LabNamespace _peer = LabNamespace.Create("wg", ipv6: true);
    private readonly string _peerSecret = LabCommand.Run("wg", "genkey").Trim();
    private readonly IpAddress _vtep;
    private readonly LinuxWireGuard _subject;
    private readonly Socket _ownSocket, _peerSocket;

    public KernelWireGuardBench(bool isV6)
    {
        (_vtep, PeerVtep) = (IpAddress.Parse(isV6 ? "2001:2::1" : "198.18.0.1"), IpAddress.Parse(isV6 ? "2001:2::2" : "198.18.0.2"));
        LabCommand.Run("ip", "link", "add", Wire, "type", "veth", "peer", "name", Wire, "netns", _peer.Name);
        foreach (var (end, address) in ((LabNamespace, IpAddress)[])[(LabNamespace.Current, _vtep), (_peer, PeerVtep)])
            end.Run("sh", "-ec", $"ip address add {address}/{(isV6 ? "64" : "24")} dev {Wire} {(isV6 ? "nodad" : "")}; ip link set {Wire} up");
        // As the agent sets it for the gateway.
        LabCommand.Run("sysctl", "-qw", "net.ipv4.conf.all.rp_filter=0");
        _peer.Run("sh", "-ec", $$"""
            sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0
            nft 'table inet fab-t { chain input { type filter hook input priority 0; iifname "{{Wire}}" udp dport {{TunnelPort}} counter; }; }'
            """);
        PeerKey = PublicKey.Parse(LabCommand.Run("sh", "-c", $"echo {_peerSecret} | wg pubkey").Trim());
        _subject = NewAgent();
        using var entered = NetworkNamespace.Open(_peer.NetnsPath);
        (_ownSocket, _peerSocket) = (Bound(_vtep), entered.Run(() => Bound(PeerVtep)));
    }

    public override IWireGuard Subject => _subject;

    public override IpAddress PeerVtep { get; }

    protected override PublicKey PeerKey { get; }

    /// <summary>The same kernel, as the next agent finds it.</summary>
    public LinuxWireGuard NewAgent() => new(new WireGuardSettings(TunnelPort, [_vtep], Port, 1500), Sysctl.Proc, TimeProvider.System);

    public override Task AcceptAtPeerAsync(PeerSession session)
    {
        var (device, own) = ($"wg{session.Device}", new IPEndPoint(_vtep.ToIPAddress(), Port + session.Device));
        _peer.Run("sh", "-ec", $"""
            ip link add {device} type wireguard
            echo {_peerSecret} | wg set {device} private-key /dev/stdin listen-port {session.EndpointPort} \
              peer {session.OwnKey} allowed-ips {_vtep} endpoint {own} persistent-keepalive 25
            ip link set {device} up
            """);
        return Task.CompletedTask;
    }

    public override Task AwaitHandshakeAsync(PeerSession session) => LabWait.UntilAsync(
        async () => (await Subject.ReadAsync(default)).Sessions[session.Keys].LastHandshake is not null, "a handshake succeeds", Timeout);

    public override async Task<Delivery> SendAsync()
    {
        var before = PlaintextAtPeer();
        try
        {
            await _ownSocket.SendToAsync(new byte[100], new IPEndPoint(PeerVtep.ToIPAddress(), TunnelPort));
        }
        catch (SocketException)
        {
            return Delivery.Lost;
        }
        await _peerSocket.ReceiveAsync(new byte[100]).WaitAsync(Timeout);
        return PlaintextAtPeer() == before ? Delivery.Encrypted : Delivery.Plaintext;
    }

    public override async Task<Delivery> ReceivePlaintextAsync()
    {
        var before = (await Subject.ReadAsync(default)).PlaintextDrops.Received;
        await _peerSocket.SendToAsync(new byte[100], new IPEndPoint(_vtep.ToIPAddress(), TunnelPort));
        await LabWait.UntilAsync(async () => _ownSocket.Available > 0 || (await Subject.ReadAsync(default)).PlaintextDrops.Received > before,
            "the packet arrives or is counted", Timeout);
        return _ownSocket.Available > 0 && await _ownSocket.ReceiveAsync(new byte[100]) > 0 ? Delivery.Plaintext : Delivery.RefusedPlaintext;
    }

    /// <summary>Creates a key, and a session with the peer that has had its handshake.</summary>
    public async Task<PeerSession> ConnectAsync(bool isStrict)
    {
        var key = await Subject.CreateKeyAsync(1, default);
        var session = SessionOf(key, sends: true);
        await ApplyAsync([key], isStrict, session);
        await AcceptAtPeerAsync(session);
        await AwaitHandshakeAsync(session);
        return session;
    }

    /// <summary>The peer sends a tunnel packet through WireGuard.</summary>
    public async Task SendFromPeerAsync(PeerSession session, byte[] payload)
    {
        var family = _vtep.IsV6 ? "-6" : "-4";
        _peer.Run("sh", "-ec", $"""
            ip {family} route replace {_vtep} dev wg{session.Device} table 7
            ip {family} rule list table 7 | grep -q . || ip {family} rule add ipproto udp dport {TunnelPort} table 7
            """);
        await _peerSocket.SendToAsync(payload, new IPEndPoint(_vtep.ToIPAddress(), TunnelPort));
    }

    /// <summary>The peer sends a tunnel packet through WireGuard while the overlay's port is closed.</summary>
    /// <returns>Whether an ICMP error with the packet's payload has crossed the wire.</returns>
    public async Task<bool> IsRefusedPacketQuotedAsync(PeerSession session)
    {
        var marker = "PLAINTEXT-MARKER"u8.ToArray();
        _ownSocket.Dispose();
        using var capture = await PacketCapture.StartAsync(_peer, Wire, bytes: 1600);
        var before = RefusedDatagrams();

        await SendFromPeerAsync(session, marker);

        LabWait.Until(() => RefusedDatagrams() != before, "the kernel refuses the packet", Timeout);
        LabCommand.Run("ping", "-c", "1", "-s", "999", $"{PeerVtep}");
        LabWait.Until(() => capture.Count("greater 999").Packets == 2, "the capture has a later ping", Timeout);
        return capture.Contains(marker);

        static string RefusedDatagrams() => LabCommand.Run("sh", "-c", "nstat -asz UdpNoPorts Udp6NoPorts | awk '{ print $2 }'");
    }

    public async ValueTask DisposeAsync()
    {
        await ApplyAsync([], isStrict: false);
        _subject.Dispose();
        _ownSocket.Dispose();
        _peerSocket.Dispose();
        LabCommand.Run("ip", "link", "delete", Wire);
        _peer.Dispose();
    }

    private static Socket Bound(IpAddress address)
    {
        var socket = new Socket(address.NetFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(address.ToIPAddress(), TunnelPort));
        return socket;
    }

    private string PlaintextAtPeer() => _peer.Run("nft", "list", "table", "inet", "fab-t");
}
