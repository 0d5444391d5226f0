using System.Collections.Immutable;
using System.Net;

namespace Fabric.Linux.WireGuard;

/// <summary>A WireGuard device as <c>wg show</c> prints it, without its private key.</summary>
/// <param name="PublicKey">Empty if it has no key.</param>
public sealed record WireGuardDevice(ImmutableArray<byte> PublicKey, int ListenPort, ImmutableArray<WireGuardPeer> Peers);

/// <param name="KeepaliveSeconds">0: off.</param>
/// <param name="LastHandshake">By the wall clock; null if there has been none.</param>
public sealed record WireGuardPeer(
    ImmutableArray<byte> PublicKey, IPEndPoint? Endpoint, ImmutableArray<IPNetwork> AllowedIps, int KeepaliveSeconds, DateTimeOffset? LastHandshake,
    long ReceivedBytes, long SentBytes);

/// <summary>Adds, changes or removes a peer. A property that is null stays as it is.</summary>
public sealed record WireGuardPeerChange(ImmutableArray<byte> PublicKey)
{
    public bool Removes { get; init; }

    public IPEndPoint? Endpoint { get; init; }

    /// <summary>Replaces the peer's allowed IPs. A prefix that another peer of the device has moves to this peer.</summary>
    public ImmutableArray<IPNetwork>? AllowedIps { get; init; }

    public int? KeepaliveSeconds { get; init; }
}
