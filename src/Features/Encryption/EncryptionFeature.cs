using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>Encrypts pod traffic between nodes with WireGuard (docs/guides/encryption.md). <c>EncryptionAgentFeature</c> declares the agent's part.</summary>
public static class EncryptionFeature
{
    public const FlowKind FlowKind = (FlowKind)8;

    /// <summary>The feature's condition type in the NodeNetwork.</summary>
    public const string Condition = "Encrypted";

    /// <summary>The admin route that rotates WireGuard keys. Its parameter is <c>node</c> or <c>all</c>.</summary>
    public const string RotatePath = "/v1/encryption/rotate";

    public static IContribution[] ForJournals() => [new EncryptionEvents(), EncryptionState.Empty, new EncryptionHistory(), new EncryptionMeshDetails()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new EncryptionCommands(), new WireGuardPorts()];
}

public sealed class WireGuardPorts() : UdpPortSet("wireguard-ports", "wireGuardPorts");
