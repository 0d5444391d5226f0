using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <summary>Manages the WireGuard devices, the routes that send tunnel packets through them, and the rules that drop plaintext (strict mode).</summary>
/// <remarks>Used from the event loop, one call at a time; calls complete on it. Failures are <see cref="KernelException"/>.</remarks>
public interface IWireGuard
{
    /// <summary>Creates a key with its devices. The kernel derives the public key, and so proves that it can use it.</summary>
    /// <param name="generation">A counter that each key rotation increments.</param>
    Task<OwnKey> CreateKeyAsync(int generation, CancellationToken cancellationToken);

    Task<WireGuardStatus> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Applies only the differences. A failed device blocks neither the other devices nor strict mode.</summary>
    /// <returns>A sentence for each change.</returns>
    Task<ImmutableArray<string>> ApplyAsync(WireGuardSetup setup, CancellationToken cancellationToken);
}

/// <summary>The settings that are fixed while the agent runs.</summary>
/// <param name="OverlayPort">0 for GRE.</param>
/// <param name="Port">The first of this node's consecutive UDP ports, one for each WireGuard device.</param>
/// <param name="MtuBytes">The size of the largest tunnel packet. WireGuard fragments its own packet if that exceeds the underlay's MTU.</param>
public sealed record WireGuardSettings(int OverlayPort, ImmutableArray<IpAddress> Vteps, int Port, int MtuBytes)
{
    private const byte Udp = 17, Gre = 47;

    /// <summary>The IP protocol number of tunnel packets.</summary>
    public byte OverlayProtocol => OverlayPort == 0 ? Gre : Udp;

    /// <summary>The nftables expression that matches tunnel packets.</summary>
    internal string TunnelMatch => OverlayPort == 0 ? "meta l4proto gre" : $"udp dport {OverlayPort}";
}

/// <summary>A key pair. It is a class, so that no generated <c>ToString</c> or serializer prints the private key.</summary>
public sealed class OwnKey(WireGuardKey key, ImmutableArray<byte> privateKey, DateTimeOffset created)
{
    public WireGuardKey Key { get; } = key;

    public DateTimeOffset Created { get; } = created;

    public ReadOnlySpan<byte> GetPrivateKey() => privateKey.AsSpan();
}

/// <summary>The desired WireGuard configuration of this node.</summary>
/// <param name="Keys">At most two, of consecutive generations.</param>
/// <param name="ClusterCidrs">Strict mode drops unencapsulated packets between these addresses too.</param>
public sealed record WireGuardSetup(ImmutableArray<OwnKey> Keys, ImmutableArray<PeerSession> Sessions, bool IsStrict, ImmutableArray<Cidr> ClusterCidrs)
{
    /// <summary>Whether all encryption state should be removed from the kernel.</summary>
    public bool IsEmpty => Keys.IsEmpty && !IsStrict;
}

/// <summary>A peer of a WireGuard device: one key of this node with one key of another node.</summary>
/// <param name="Vteps">The peer's VTEP addresses that this node can reach. The first is the WireGuard endpoint.</param>
/// <param name="PeerPort">The first of the peer's UDP ports.</param>
/// <param name="IsActive">Whether tunnel packets to the peer take this session. Packets from it are accepted on all.</param>
public sealed record PeerSession(
    NodeName Peer, WireGuardKey OwnKey, WireGuardKey PeerKey, ImmutableArray<IpAddress> Vteps, int PeerPort, bool IsActive, bool HasKeepalive)
{
    public SessionKeys Keys => new(OwnKey.PublicKey, PeerKey.PublicKey);

    public int Device => WireGuardLayout.DeviceOf(OwnKey.Generation, PeerKey.Generation);

    public int EndpointPort => PeerPort + WireGuardLayout.DeviceOf(PeerKey.Generation, OwnKey.Generation);
}

/// <summary>The WireGuard state as read from the kernel.</summary>
/// <param name="Keys">The keys whose devices are all up.</param>
/// <param name="RoutedVteps">The addresses whose tunnel packets the kernel sends into WireGuard.</param>
/// <param name="HasStrictRules">Whether the nftables rules of strict mode are in place.</param>
/// <param name="HasStrictRoutes">Whether the routing rules and blackhole routes of strict mode are in place.</param>
public sealed record WireGuardStatus(ImmutableHashSet<PublicKey> Keys, ImmutableDictionary<SessionKeys, SessionStatistics> Sessions,
    ImmutableHashSet<IpAddress> RoutedVteps, bool HasStrictRules, bool HasStrictRoutes)
{
    public static WireGuardStatus None { get; } =
        new([], ImmutableDictionary<SessionKeys, SessionStatistics>.Empty, [], HasStrictRules: false, HasStrictRoutes: false);

    public bool IsStrict => HasStrictRules && HasStrictRoutes;

    /// <summary>The addresses whose tunnel packets are dropped if their route bypasses WireGuard.</summary>
    public ImmutableHashSet<IpAddress> GuardedVteps { get; init; } = [];

    /// <summary>The plaintext packets that were dropped since the rules were written.</summary>
    public (long Received, long Sent) PlaintextDrops { get; init; }

    public ImmutableArray<FirewallCount> Firewall { get; init; } = [];
}
