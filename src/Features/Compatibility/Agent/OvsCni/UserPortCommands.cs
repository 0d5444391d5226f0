using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Records the addresses from an IPAM plugin that needs the interface to exist first.</summary>
public sealed record RecordLease(int Attempt, LateLease Given) : Port.Command.Amend(Attempt)
{
    public override PortEvent.AttachmentChanged EventFor(PortState ready) => new PortEvent.AddressesLeased(Given) { Ready = ready.Ready };
}

/// <summary>Sets the port's current mirror roles.</summary>
public sealed record SetMirrors(int Attempt, ImmutableArray<MirrorUse> Uses) : Port.Command.Amend(Attempt)
{
    public override PortEvent.AttachmentChanged? EventFor(PortState ready) =>
        ready.Request!.UserBridge is { } place && !(place.Mirrors ?? []).SequenceEqual(Uses)
            ? new PortEvent.PlaceChanged(place with { Mirrors = Uses }) { Ready = ready.Ready }
            : null;
}

/// <summary>Restores the port's bridge, which is missing from the node's state.</summary>
public sealed record RestoreBridge(int Attempt) : Port.Command.Amend(Attempt)
{
    public override PortEvent.AttachmentChanged? EventFor(PortState ready) =>
        ready.Request!.UserBridge is { } place ? new PortEvent.PlaceChanged(place) { Ready = ready.Ready } : null;
}
