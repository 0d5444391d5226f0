using System.Runtime.InteropServices;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Which node announced which virtual IP, as a node knew it. It is loaded only for traces.</summary>
/// <param name="State">Null if it is not known.</param>
public sealed record PastAssignments(AddressAssignments.State? State) : IStateSlice
{
    public static PastAssignments Unknown { get; } = new(State: null);

    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => null;

    IStateSlice IStateSlice.Apply(IEvent e) =>
        State is not null && ChangeIn(e) is { } change ? new PastAssignments(VirtualIpStreams.AddressAssignments.Entity.Evolve(State, change)) : this;

    /// <summary>The assignment change of which the event is a copy; null for other events.</summary>
    private static AssignmentEvent? ChangeIn(IEvent e) => e is ClusterEventObserved copy && copy.Source.Kind == AddressAssignments.PersistenceKind
        && ClusterEvents.Catalog.TryDecode(copy.Manifest, JsonMarshal.GetRawUtf8Value(copy.Payload), out var decoded) ? decoded as AssignmentEvent : null;
}
