using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Records the addresses from an IPAM plugin that needs the interface to exist first.</summary>
public sealed record RecordLease(int Attempt, DeferredIpamLease Lease) : Port.Command.Amend(Attempt)
{
    public override PortEvent.AttachmentChanged EventFor(PortState ready) => new PortEvent.AddressesLeased(Lease);
}

/// <summary>Records the port's current roles in Open vSwitch port mirrors.</summary>
public sealed record SetMirrors(int Attempt, ImmutableArray<PortMirrorRole> Roles) : Port.Command.Amend(Attempt)
{
    public override PortEvent.AttachmentChanged? EventFor(PortState ready) =>
        ready.Request!.UserBridge is { } userPort && !(userPort.Mirrors ?? []).SequenceEqual(Roles)
            ? new PortEvent.UserBridgePortChanged(userPort with { Mirrors = Roles })
            : null;
}
