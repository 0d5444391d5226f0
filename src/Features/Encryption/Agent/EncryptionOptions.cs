using Fabric.Actors;
using Fabric.Datapath.Encryption;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Node.Options;

/// <param name="Port">The first of WireGuard's UDP ports.</param>
/// <param name="KeyLifetime">The age at which a key is replaced; null: only on request.</param>
public sealed record EncryptionOptions(EncryptionMode Mode, int Port, TimeSpan? KeyLifetime)
{
    public const int DefaultPort = 61_820;

    private static readonly TimeSpan MinKeyLifetime = TimeSpan.FromMinutes(10), MaxKeyOverlap = MinKeyLifetime / 2;

    public static EncryptionOptions Off { get; } = new(EncryptionMode.Off, DefaultPort, null);

    /// <summary>By default long enough for a peer to notice its handshake, or for the cluster to notice that the peer's agent is down.</summary>
    public TimeSpan StrictDelay { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long an old key must be without handshakes before it is deleted. By default that proves that no peer uses it.</summary>
    public TimeSpan KeyOverlap { get; init; } = WireGuardLayout.MaxHandshakeInterval;

    public bool IsOn => Mode != EncryptionMode.Off;

    public int LastPort => Port + WireGuardLayout.DeviceCount - 1;

    internal static EncryptionOptions Read(RawOptions raw, ICollection<string> errors)
    {
        var values = new OptionValues(raw, errors);
        var (isOn, isStrict) = (values.OneOf("encryption", "off", "wireguard") == "wireguard", values.OneOf("encryption-strict", "on", "off") == "on");
        if (isStrict && !isOn)
            errors.Add($"{raw.Source("encryption-strict")}: it would drop all pod traffic between nodes; set --encryption wireguard");
        return new EncryptionOptions(!isOn ? EncryptionMode.Off : isStrict ? EncryptionMode.Strict : EncryptionMode.On,
            values.Number("wireguard-port", 1, WireGuardLayout.MaxPort), ReadLifetime(raw, errors))
        {
            StrictDelay = values.Duration("encryption-strict-delay", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
            KeyOverlap = values.Duration("wireguard-key-overlap", TimeSpan.FromSeconds(1), MaxKeyOverlap),
        };
    }

    /// <summary>The other options that can't work with these.</summary>
    internal IEnumerable<string> Conflicts(NodeOptions options, RawOptions raw)
    {
        if (IsOn && !DatapathTypes.IsKernel(options.DatapathType))
            yield return $"{raw.Source("encryption")}: the userspace datapath sends its tunnels past the kernel's WireGuard; set --datapath-type system";
        if (IsOn && options.OverlayPort >= Port && options.OverlayPort <= LastPort)
            yield return $"{raw.Source("wireguard-port")}: WireGuard needs the ports {Port} to {LastPort}, and the overlay has {options.OverlayPort}";
        if (Mode == EncryptionMode.Strict && (options.HasFlannelPeers || options.HasVSwitchPeers))
            yield return $"{raw.Source("encryption-strict")}: nodes that run flannel or k-vswitch can't encrypt; finish the migration first";
    }

    private static TimeSpan? ReadLifetime(RawOptions raw, ICollection<string> errors)
    {
        var text = raw.Text("wireguard-key-lifetime")!;
        if (Retention.TryParseAge(text, out var age) && age >= MinKeyLifetime)
            return age;
        if (text != "off")
            errors.Add($"{raw.Source("wireguard-key-lifetime")}: '{text}' must be off, or {Retention.AgeRule}, and at least {MinKeyLifetime.TotalMinutes:0}m");
        return null;
    }
}
