using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <summary>The devices, ports and packet sizes of WireGuard on a node.</summary>
/// <remarks>
/// A device has one private key, and an allowed IP has one peer. So the old and the new key of a rotation can only work side by side on different devices, at
/// both ends. Each rotation increments a key's generation. There is a device and a port for each even/odd combination of the local and peer generations.
/// </remarks>
public static class WireGuardLayout
{
    public const string DevicePrefix = "fabric-wg";

    public const int DeviceCount = 4, MaxPort = 65_536 - DeviceCount;

    /// <summary>The link group that marks the devices as Fabric's.</summary>
    public const uint Group = 0xFAB9;

    public const int KeepaliveSeconds = 25;

    /// <summary>A session with keepalives has a handshake at least this often.</summary>
    /// <remarks>Its keys expire after 180 s, and only the next keepalive may renew them. The rest allows for late timers and repeated handshakes.</remarks>
    public static readonly TimeSpan MaxHandshakeInterval = TimeSpan.FromSeconds(180 + KeepaliveSeconds + 35);

    private const int UdpAndWireGuardBytes = 40, PaddingBytes = 16;

    public static int DeviceOf(int ownGeneration, int peerGeneration) => 2 * (ownGeneration & 1) + (peerGeneration & 1);

    public static int[] DevicesOf(int ownGeneration) => [DeviceOf(ownGeneration, 0), DeviceOf(ownGeneration, 1)];

    /// <summary>Whether a node's UDP ports are in range, and it has one key or two consecutive ones, which therefore use different devices.</summary>
    public static bool IsValid(int port, IReadOnlyList<WireGuardKey?> keys) => port is > 0 and <= MaxPort
        && (keys is [not null] || keys is [{ } old, { } newest] && newest.Generation == old.Generation + 1);

    public static string NameOf(int device) => $"{DevicePrefix}{device}";

    /// <summary>The largest tunnel packet that fits the underlay after encryption, which pads it.</summary>
    public static int MaxPayloadBytes(int underlayMtuBytes, IEnumerable<IpAddress> vteps) =>
        (underlayMtuBytes - (vteps.Any(vtep => vtep.IsV6) ? 40 : 20) - UdpAndWireGuardBytes) / PaddingBytes * PaddingBytes;
}
