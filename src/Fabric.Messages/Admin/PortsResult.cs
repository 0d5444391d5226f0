using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary><c>/v1/ports</c>: this node's pod interfaces.</summary>
/// <param name="Ordering">The journal position of the newest event that the result includes.</param>
public sealed record PortsResult(DateTimeOffset At, NodeName Node, long Ordering, ImmutableArray<PortEntry> Ports, AsOfInfo? AsOf = null)
    : IPointInTimeResult;

/// <summary>One pod interface.</summary>
/// <param name="Stage">requested, plumbing (link, port and flows are being created), ready, unplumbing (they are being removed) or releasing.</param>
/// <param name="Since">When it entered that stage; null when the journal does not reach back that far.</param>
/// <param name="Retries">The number of detach retries.</param>
public sealed record PortEntry(
    ContainerId Container,
    InterfaceName IfName,
    PodRef? Pod,
    NetworkName? Network,
    string Stage,
    DateTimeOffset? Since,
    ImmutableArray<AddressPrefix> Addresses,
    OfPort? OfPort,
    InterfaceName? HostInterface,
    MacAddress? Mac,
    int Retries,
    NetworkName? VirtualNetwork) : ExtensibleResult
{
    /// <summary>Null on Fabric's own bridge.</summary>
    public UserBridgeEntry? UserBridge { get; init; }

    /// <summary>
    /// Whether a user-supplied name identifies this interface: the pod's NAMESPACE/NAME, a prefix of the container id, CONTAINER/IFNAME, the host
    /// interface's name, or one of the addresses.
    /// </summary>
    public bool MatchesName(string name) => Pod?.ToString() == name
        || HostInterface?.Value == name
        || $"{Container}/{IfName}".StartsWith(name, StringComparison.Ordinal)
        || (IpAddress.TryParse(name, null, out var address) && Addresses.Any(a => a.Address == address));
}

/// <summary>A pod's port on a user-managed bridge.</summary>
/// <param name="Vlans">A description such as <c>VLAN 100</c>.</param>
/// <param name="OfPort">Null until Open vSwitch has opened the port.</param>
public sealed record UserBridgeEntry(string Bridge, string Vlans, int? OfPort);
