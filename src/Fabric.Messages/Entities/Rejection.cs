namespace Fabric.Messages;

/// <summary>Why an entity rejected a command without changing its state. It is returned, never thrown.</summary>
/// <param name="Message">A human-readable message that names the input, the problem and the remedy.</param>
public sealed record Rejection(RejectionCode Code, string Message)
{
    public override string ToString() => $"{Message} ({Code.ToText()})";
}

/// <summary>The machine-readable reason for a rejection.</summary>
public enum RejectionCode
{
    // Attaching or detaching a pod interface.
    AttachmentConflict,
    Detaching,
    DetachedConcurrently,
    Timeout,
    AgentRestarted,
    Unavailable,

    // Failures of the kernel, Open vSwitch or the agent while setting up an attachment.
    InterfaceExists,
    Sandbox,
    Kernel,
    Ovs,
    OvsUnavailable,
    Internal,

    // Addresses and port numbers.
    AddressMismatch,
    AddressInUse,
    AddressOutOfRange,
    AddressReserved,
    AddressesStillInUse,
    PoolClosed,
    PoolExhausted,
    OfPortInUse,
    OfPortsExhausted,
    NotConfigured,

    // Nodes and their pod CIDRs.
    UnknownNode,
    NodeUp,
    UpgradePending,
    ClusterCidrInvalid,
    PodCidrsExhausted,
    AssignmentsOutdated,
    CidrSourceImmutable,
    CidrSourceUnknown,

    // The mesh and virtual networks.
    MeshNotOpen,
    MeshConfigConflict,
    UnknownNetwork,
    NetworkExists,
    NetworkInvalid,
    NetworkInUse,
    NetworkRecreated,
    BlocksExhausted,
    VniInUse,
    VnisExhausted,
    ZonesExhausted,

    // The nodes' encryption keys.
    KeyInUse,
}

/// <summary>The codes' names in journals and API responses. A released name never changes.</summary>
public static class RejectionCodes
{
    private static readonly Dictionary<string, RejectionCode> s_byText =
        Enum.GetValues<RejectionCode>().ToDictionary(ToText, StringComparer.Ordinal);

    public static string ToText(this RejectionCode code) => code switch
    {
        RejectionCode.AttachmentConflict => "attached-otherwise",
        RejectionCode.Detaching => "detaching",
        RejectionCode.DetachedConcurrently => "detached-meanwhile",
        RejectionCode.Timeout => "timeout",
        RejectionCode.AgentRestarted => "agent-restarted",
        RejectionCode.Unavailable => "unavailable",
        RejectionCode.InterfaceExists => "interface-exists",
        RejectionCode.Sandbox => "sandbox",
        RejectionCode.Kernel => "kernel",
        RejectionCode.Ovs => "ovs",
        RejectionCode.OvsUnavailable => "ovs-away",
        RejectionCode.Internal => "internal",
        RejectionCode.AddressMismatch => "address-differs",
        RejectionCode.AddressInUse => "address-held",
        RejectionCode.AddressOutOfRange => "address-outside",
        RejectionCode.AddressReserved => "address-reserved",
        RejectionCode.AddressesStillInUse => "addresses-held",
        RejectionCode.PoolClosed => "pool-closed",
        RejectionCode.PoolExhausted => "pool-exhausted",
        RejectionCode.OfPortInUse => "ofport-held",
        RejectionCode.OfPortsExhausted => "ofports-exhausted",
        RejectionCode.NotConfigured => "not-configured",
        RejectionCode.UnknownNode => "unknown-node",
        RejectionCode.NodeUp => "node-up",
        RejectionCode.UpgradePending => "upgrade-pending",
        RejectionCode.ClusterCidrInvalid => "cluster-cidr-invalid",
        RejectionCode.PodCidrsExhausted => "pod-cidrs-exhausted",
        RejectionCode.AssignmentsOutdated => "assignments-outdated",
        RejectionCode.CidrSourceImmutable => "source-fixed",
        RejectionCode.CidrSourceUnknown => "source-unknown",
        RejectionCode.MeshNotOpen => "mesh-not-open",
        RejectionCode.MeshConfigConflict => "mesh-open-otherwise",
        RejectionCode.UnknownNetwork => "unknown-network",
        RejectionCode.NetworkExists => "network-exists",
        RejectionCode.NetworkInvalid => "network-invalid",
        RejectionCode.NetworkInUse => "network-in-use",
        RejectionCode.NetworkRecreated => "network-made-anew",
        RejectionCode.BlocksExhausted => "blocks-exhausted",
        RejectionCode.VniInUse => "vni-in-use",
        RejectionCode.VnisExhausted => "vnis-exhausted",
        RejectionCode.ZonesExhausted => "zones-exhausted",
        RejectionCode.KeyInUse => "key-in-use",
    };

    /// <exception cref="FormatException">The code is unknown to this version.</exception>
    public static RejectionCode Parse(string text) =>
        s_byText.TryGetValue(text, out var code) ? code : throw new FormatException($"'{text}' is not a known rejection code");
}
