using System.Collections.Immutable;
using System.Net;
using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Linux.WireGuard;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <summary>Reads and configures Fabric's WireGuard devices and their peers. An instance serves one reconciliation pass.</summary>
internal sealed class WireGuardDevices(RouteNetlink host, WireGuardSettings settings, Sysctl sysctl) : IDisposable
{
    private const int NotSupported = 95, AddressInUse = 98; // errno(3)

    private readonly WireGuardNetlink _wireGuard = new();
    private readonly Dictionary<int, WireGuardPeerChange[]> _stalePeers = [];

    public (ImmutableHashSet<PublicKey> Keys, ImmutableDictionary<SessionKeys, SessionStatistics> Sessions, HashSet<int> Links) Read()
    {
        var (keys, links) = (new List<PublicKey>(), new HashSet<int>());
        var sessions = ImmutableDictionary.CreateBuilder<SessionKeys, SessionStatistics>();
        foreach (var link in Enumerable.Range(0, WireGuardLayout.DeviceCount).Select(Find).OfType<Link>().Where(link => link.IsUp))
        {
            if (_wireGuard.Read(link.Index) is not { PublicKey.IsEmpty: false } device)
                continue;
            keys.Add(new PublicKey(device.PublicKey.AsSpan()));
            links.Add(link.Index);
            foreach (var peer in device.Peers)
            {
                sessions[new SessionKeys(keys[^1], new PublicKey(peer.PublicKey.AsSpan()))] =
                    new SessionStatistics(link.Name, peer.Endpoint?.ToString(), peer.LastHandshake, peer.ReceivedBytes, peer.SentBytes);
            }
        }
        // A key is installed on two devices, and counts only if both are up.
        return ([.. keys.CountBy(key => key).Where(key => key.Value > 1).Select(key => key.Key)], sessions.ToImmutable(), links);
    }

    /// <summary>Installs a private key on the two devices for its generation, a counter that each key rotation increments.</summary>
    public PublicKey InstallKey(int generation, byte[] privateKey)
    {
        var key = default(PublicKey);
        foreach (var device in WireGuardLayout.DevicesOf(generation))
        {
            var link = Find(device) ?? Create(device);
            _wireGuard.SetPrivateKey(link.Index, privateKey);
            var actual = _wireGuard.Read(link.Index);
            BringUp(device, link, actual);
            key = new PublicKey(actual.PublicKey.AsSpan());
        }
        return key;
    }

    /// <summary>Configures a device, and adds and changes its peers. <see cref="RemoveStale"/> removes the peers that are no longer wanted.</summary>
    /// <returns>The link's index.</returns>
    public int Configure(int device, OwnKey key, IEnumerable<PeerSession> sessions, List<string> changes)
    {
        var link = Find(device) ?? Create(device);
        var actual = _wireGuard.Read(link.Index);
        if (!actual.PublicKey.SequenceEqual(key.Key.PublicKey.ToBytes()))
        {
            _wireGuard.SetPrivateKey(link.Index, key.GetPrivateKey());
            changes.Add($"{link.Name} has the key {key.Key}");
        }
        if (BringUp(device, link, actual))
            changes.Add($"{link.Name} listens on UDP port {settings.Port + device}");
        var peers = actual.Peers.ToDictionary(peer => new PublicKey(peer.PublicKey.AsSpan()));
        WireGuardPeerChange[] changed =
            [.. sessions.Select(session => Difference(session, peers.Remove(session.PeerKey.PublicKey, out var peer) ? peer : null))
                .OfType<WireGuardPeerChange>()];
        _wireGuard.ChangePeers(link.Index, changed);
        _stalePeers[link.Index] = [.. peers.Values.Select(peer => new WireGuardPeerChange(peer.PublicKey) { Removes = true })];
        if (changed.Length + peers.Count > 0)
            changes.Add($"peers of {link.Name}: {changed.Length} added or changed, {peers.Count} removed");
        return link.Index;
    }

    /// <summary>Removes all devices and peers that were not configured in this pass.</summary>
    public void RemoveStale(IEnumerable<int> configured, List<string> changes)
    {
        foreach (var (link, peers) in _stalePeers)
            _wireGuard.ChangePeers(link, peers);
        foreach (var link in Enumerable.Range(0, WireGuardLayout.DeviceCount).Except(configured).Select(Find).OfType<Link>())
        {
            if (host.DeleteLink(link.Index))
                changes.Add($"link {link.Name} removed");
        }
    }

    public void Dispose() => _wireGuard.Dispose();

    /// <summary>The change that a peer needs, or null. The endpoint's address is ignored, because WireGuard updates it from received packets.</summary>
    private static WireGuardPeerChange? Difference(PeerSession session, WireGuardPeer? peer)
    {
        ImmutableArray<IPNetwork> allowed = [.. session.Vteps.Select(vtep => new IPNetwork(vtep.ToIPAddress(), vtep.Width))];
        var keepalive = session.HasKeepalive ? WireGuardLayout.KeepaliveSeconds : 0;
        var hasMoved = peer is null || !peer.AllowedIps.ToHashSet().SetEquals(allowed);
        var needsEndpoint = hasMoved || peer!.Endpoint?.Port != session.EndpointPort;
        return !needsEndpoint && peer!.KeepaliveSeconds == keepalive ? null : new WireGuardPeerChange([.. session.PeerKey.PublicKey.ToBytes()])
        {
            AllowedIps = hasMoved ? allowed : null,
            Endpoint = needsEndpoint ? new IPEndPoint(session.Vteps[0].ToIPAddress(), session.EndpointPort) : null,
            KeepaliveSeconds = keepalive,
        };
    }

    private Link? Find(int device) =>
        host.FindLink(WireGuardLayout.NameOf(device)) is { Kind: WireGuardNetlink.Kind, Group: WireGuardLayout.Group } link ? link : null;

    private Link Create(int device)
    {
        try
        {
            return WireGuardNetlink.CreateDevice(host, WireGuardLayout.NameOf(device), WireGuardLayout.Group);
        }
        catch (NetlinkException e) when (e.Errno == NotSupported || e.IsAlreadyPresent)
        {
            throw Failure(e.IsAlreadyPresent ? $"another program has a link named {WireGuardLayout.NameOf(device)}: delete or rename it"
                : "the kernel has no WireGuard: install the module wireguard, which is part of Linux 5.6 and later", e);
        }
    }

    /// <returns>Whether the device was down, or had another port or MTU.</returns>
    private bool BringUp(int device, Link link, WireGuardDevice actual)
    {
        var port = settings.Port + device;
        // rp_filter would drop the peers' packets, because the main table has no route to them through this device. WireGuard checks the source itself.
        SetIfDifferent($"net/ipv4/conf/{link.Name}/rp_filter", "0");
        if (settings.Vteps.Any(vtep => vtep.IsV6))
            SetIfDifferent($"net/ipv6/conf/{link.Name}/disable_ipv6", "0");
        if (link.IsUp && link.MtuBytes == settings.MtuBytes && actual.ListenPort == port)
            return false;
        try
        {
            _wireGuard.SetListenPort(link.Index, port);
            host.ChangeLink(link.Index, new LinkChange { MtuBytes = settings.MtuBytes, Up = true });
            return true;
        }
        catch (NetlinkException e) when (e.Errno == AddressInUse)
        {
            throw Failure($"another program uses UDP port {port}: stop it, or change --wireguard-port", e);
        }
    }

    private void SetIfDifferent(string name, string value)
    {
        if (sysctl.Read(name) != value)
            sysctl.Set(name, value);
    }

    private static KernelException Failure(string message, Exception cause) =>
        new(RejectionCode.Kernel, "configure WireGuard", message, isTransient: false, cause);
}
