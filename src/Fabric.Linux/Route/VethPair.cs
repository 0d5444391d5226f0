using System.Net.NetworkInformation;

namespace Fabric.Linux.Route;

/// <summary>Describes a new veth pair. The peer can be created directly in another namespace.</summary>
public sealed record VethPair
{
    /// <summary>The name of the end in this namespace, 1–15 bytes.</summary>
    public required string Name { get; init; }

    /// <summary>The name of the other end, 1–15 bytes.</summary>
    public required string PeerName { get; init; }

    /// <summary>The namespace of the other end; null: this one.</summary>
    public NetworkNamespace? PeerNamespace { get; init; }

    /// <summary>The MAC of this end; null for a random one.</summary>
    public PhysicalAddress? Mac { get; init; }

    /// <summary>The MAC of the peer; null for a random one.</summary>
    public PhysicalAddress? PeerMac { get; init; }

    /// <summary>The MTU of both ends, 68–65535 bytes; null: 1500.</summary>
    public int? MtuBytes { get; init; }

    /// <summary>The link group (IFLA_GROUP) of this end.</summary>
    public uint Group { get; init; }

    /// <summary>The link group (IFLA_GROUP) of the other end.</summary>
    public uint PeerGroup { get; init; }
}
