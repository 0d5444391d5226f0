using Fabric.Linux.Netlink;
using Fabric.Linux.Route;

namespace Fabric.Linux.WireGuard;

/// <summary>Reads and configures the kernel's WireGuard devices, as <c>wg</c> does.</summary>
/// <remarks>Every method throws <see cref="NetlinkException"/> when the kernel refuses.</remarks>
public sealed class WireGuardNetlink : IDisposable
{
    /// <summary>The name of the link kind, and of the generic netlink family.</summary>
    public const string Kind = "wireguard";

    private const ushort LinkName = 3, LinkInfo = 18, LinkGroup = 27, InfoKind = 1;

    private readonly NetlinkSocket _socket = NetlinkSocket.Open(GenericNetlink.Protocol);
    private ushort _family;

    /// <summary>Looked up at the first use, because the lookup loads the module.</summary>
    private ushort Family => _family != 0 ? _family : _family = GenericNetlink.FindFamily(_socket, Kind);

    /// <summary>Creates a device, which is down and has no key. A kernel without the module refuses with EOPNOTSUPP.</summary>
    public static Link CreateDevice(RouteNetlink host, string name, uint group)
    {
        ArgumentNullException.ThrowIfNull(host);
        var batch = new NetlinkBatch();
        var writer = batch.Add(LinkMessage.New, NetlinkBatch.Create | NetlinkBatch.Exclusive, $"create WireGuard device {name}");
        LinkMessage.WriteHeader(writer, 0);
        writer.Text(LinkName, name);
        writer.U32(LinkGroup, group);
        var info = writer.BeginNest(LinkInfo);
        writer.Text(InfoKind, Kind);
        writer.EndNest(info);
        host.Execute(batch);
        return host.FindLink(name) ?? throw new NetlinkException($"get link {name}", Interop.Errno.NoDevice, "it was deleted at once");
    }

    public WireGuardDevice Read(int linkIndex) => WireGuardMessage.Join(_socket.List($"read WireGuard device {linkIndex}", Family,
        writer => WireGuardMessage.WriteHeader(writer, WireGuardMessage.GetDevice, linkIndex), WireGuardMessage.Parse));

    /// <summary>Sets the private key, from which the kernel derives the public one. Sessions that use the previous key end.</summary>
    public void SetPrivateKey(int linkIndex, ReadOnlySpan<byte> key)
    {
        var batch = new NetlinkBatch();
        Set(batch, linkIndex, "set the key").Attribute(WireGuardMessage.DevicePrivateKey, key);
        _socket.Execute(batch);
    }

    /// <summary>Sets the UDP port. A device that is down binds the port only when it comes up.</summary>
    public void SetListenPort(int linkIndex, int port)
    {
        var batch = new NetlinkBatch();
        WireGuardMessage.WriteListenPort(Set(batch, linkIndex, $"set the port {port}"), port);
        _socket.Execute(batch);
    }

    /// <summary>Applies the changes in order. All other peers, and their sessions, stay untouched.</summary>
    public void ChangePeers(int linkIndex, IEnumerable<WireGuardPeerChange> changes)
    {
        ArgumentNullException.ThrowIfNull(changes);
        var batch = new NetlinkBatch();
        foreach (var change in changes)
            WireGuardMessage.WritePeer(Set(batch, linkIndex, $"change the peer {Convert.ToBase64String(change.PublicKey.AsSpan())}"), change);
        _socket.Execute(batch);
    }

    public void Dispose() => _socket.Dispose();

    private NetlinkWriter Set(NetlinkBatch batch, int linkIndex, string operation)
    {
        var writer = batch.Add(Family, 0, $"{operation} of WireGuard device {linkIndex}");
        WireGuardMessage.WriteHeader(writer, WireGuardMessage.SetDevice, linkIndex);
        return writer;
    }
}
