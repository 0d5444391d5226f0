using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <param name="Port">The first of WireGuard's UDP ports.</param>
/// <param name="KeyLifetime">The age at which a key is replaced; null: only on request.</param>
public sealed record EncryptionOptions(EncryptionMode Mode, int Port, TimeSpan? KeyLifetime) : IEncapsulation
{
    public const int DefaultPort = 61_820;

    private static readonly TimeSpan MinKeyLifetime = TimeSpan.FromMinutes(10), MaxKeyOverlap = MinKeyLifetime / 2;

    /// <summary>How long all nodes must have encrypted before strict mode starts dropping plaintext.</summary>
    /// <remarks>By default long enough for a peer to notice its handshake, or for the cluster to notice that the peer's agent is down.</remarks>
    public TimeSpan StrictDelay { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long an old key must be without handshakes before it is deleted. By default that proves that no peer uses it.</summary>
    public TimeSpan KeyOverlap { get; init; } = WireGuardLayout.MaxHandshakeInterval;

    /// <summary>Whether no option asks for strict mode, so that it gives way to a migration.</summary>
    public bool IsStrictByDefault { get; init; }

    public bool IsOn => Mode != EncryptionMode.Off;

    public int LastPort => Port + WireGuardLayout.DeviceCount - 1;

    string IEncapsulation.Name => "WireGuard";

    public static OptionSpec[] Specs =>
    [
        new("encryption", "off|wireguard", "Encrypt pod traffic between nodes. Encrypted traffic is tunneled in every routing mode.", "off"),
        new("encryption-strict", "auto|on|off", "Drop pod traffic between nodes that is not encrypted.", "auto",
            "auto: on with --encryption wireguard, except during a migration with --flannel-peers or --k-vswitch-peers"),
        new("encryption-strict-delay", "DURATION", "How long encryption must be active on all nodes of a running cluster before strict mode begins.", "30s"),
        new("wireguard-port", "PORT", "The first of WireGuard's four UDP ports.", $"{DefaultPort}"),
        new("wireguard-key-lifetime", "AGE|off", "The age at which this node replaces its WireGuard key.", "30d"),
        new("wireguard-key-overlap", "DURATION", "How long an old key must be without handshakes before it is deleted. "
            + "With less than 4m, a rotation can cut off a peer whose agent is down.", "4m"),
    ];

    int IEncapsulation.MaxPayloadBytes(int pathMtuBytes, ImmutableArray<IpAddress> vteps) => WireGuardLayout.MaxPayloadBytes(pathMtuBytes, vteps);

    internal static EncryptionOptions Read(OptionValues values)
    {
        var isOn = values.OneOf("encryption", "off", "wireguard") == "wireguard";
        var strict = values.OneOf("encryption-strict", "auto", "on", "off");
        if (strict == "on" && !isOn)
            values.Fail("encryption-strict", "it would drop all pod traffic between nodes; set --encryption wireguard");
        return new EncryptionOptions(!isOn ? EncryptionMode.Off : strict == "off" ? EncryptionMode.On : EncryptionMode.Strict,
            values.Number("wireguard-port", 1, WireGuardLayout.MaxPort), ReadLifetime(values))
        {
            IsStrictByDefault = isOn && strict == "auto",
            StrictDelay = values.Duration("encryption-strict-delay", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
            KeyOverlap = values.Duration("wireguard-key-overlap", TimeSpan.FromSeconds(1), MaxKeyOverlap),
        };
    }

    /// <summary>Reports the other options that can't work with these.</summary>
    internal void Check(NodeOptions options, OptionValues values)
    {
        if (IsOn && !DatapathTypes.IsKernel(options.DatapathType))
            values.Fail("encryption", "the userspace datapath bypasses the kernel's WireGuard; set --datapath-type system");
        if (IsOn && options.OverlayPort >= Port && options.OverlayPort <= LastPort)
            values.Fail("wireguard-port", $"WireGuard needs the ports {Port} to {LastPort}, but the overlay uses port {options.OverlayPort}");
        if (Mode == EncryptionMode.Strict && options.HasForeignPeers)
            values.Fail("encryption-strict", "nodes that run flannel or k-vswitch can't encrypt; finish the migration first");
    }

    private static TimeSpan? ReadLifetime(OptionValues values)
    {
        var text = values.Raw.Text("wireguard-key-lifetime")!;
        if (Retention.TryParseAge(text, out var age) && age >= MinKeyLifetime)
            return age;
        if (text != "off")
            values.Fail("wireguard-key-lifetime", $"'{text}' must be off, or {Retention.AgeRule}, and at least {MinKeyLifetime.TotalMinutes:0}m");
        return null;
    }
}

public static class EncryptionOptionsAccess
{
    extension(NodeOptions options)
    {
        /// <remarks>The options of a migration are read after these, so only here is it known whether there are peers that can't encrypt.</remarks>
        public EncryptionOptions Encryption
        {
            get
            {
                var configured = options.Get<EncryptionOptions>();
                return configured.IsStrictByDefault && options.HasForeignPeers ? configured with { Mode = EncryptionMode.On } : configured;
            }
        }
    }
}
