using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>An IPAM plugin that needs the interface first has given addresses.</summary>
public sealed record RecordLease(int Attempt, LateLease Given) : Port.Command.Amend(Attempt)
{
    public override PortEvent.AttachmentChanged EventFor(PortState ready) => new PortEvent.AddressesLeased(Given) { Ready = ready.Ready };
}

/// <summary>These are the port's parts in mirrors now.</summary>
public sealed record SetMirrors(int Attempt, ImmutableArray<MirrorUse> Uses) : Port.Command.Amend(Attempt)
{
    public override PortEvent.AttachmentChanged? EventFor(PortState ready) =>
        ready.Request!.UserBridge is { } place && !(place.Mirrors ?? []).SequenceEqual(Uses)
            ? new PortEvent.PlaceChanged(place with { Mirrors = Uses }) { Ready = ready.Ready }
            : null;
}

/// <summary>The node's state has lost on which bridge the port is.</summary>
public sealed record RestoreBridge(int Attempt) : Port.Command.Amend(Attempt)
{
    public override PortEvent.AttachmentChanged? EventFor(PortState ready) =>
        ready.Request!.UserBridge is { } place ? new PortEvent.PlaceChanged(place) { Ready = ready.Ready } : null;
}
