using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The differences between a node's states at two points in time.</summary>
/// <param name="From">The earlier moment.</param>
/// <param name="Groups">Ordered by the time of their causes.</param>
/// <param name="TransientPods">Attachments that were both created and deleted between the two moments.</param>
/// <param name="FlappedMembers">Members that changed between the moments and then changed back.</param>
public sealed record DiffResult(
    NodeName Node, AsOfInfo From, AsOfInfo To, ImmutableArray<ChangeGroup> Groups,
    [property: JsonPropertyName("podsBetween")] int TransientPods,
    [property: JsonPropertyName("membersBetween")] ImmutableArray<NodeName> FlappedMembers);

/// <summary>The changes that have one cause.</summary>
/// <param name="Cause">The root cause of the changes; null if the journal has none.</param>
public sealed record ChangeGroup(CauseEntry? Cause, ImmutableArray<ChangeEntry> Changes);

/// <summary>One difference between the two points in time.</summary>
/// <param name="Change">added, removed or changed.</param>
/// <param name="Kind">The kind of thing that differs, such as port, address, peer, member, network, pod CIDR, bridge or flow. Features add more.</param>
/// <param name="Name">Empty for a flow.</param>
/// <param name="Text">The added or removed thing, or what differs in a changed one. A flow is in ovs-ofctl's syntax.</param>
public sealed record ChangeEntry(string Change, string Kind, string Name, string Text);

/// <summary>The event that started a change.</summary>
/// <param name="Ordering">
/// The event's position in this node's journal. For a cluster event, this is the position of its local copy. Events of <c>services/NODE</c> are
/// numbered in the Services journal.
/// </param>
/// <param name="Entity">The entity that the event belongs to.</param>
/// <param name="ObjectRef">The Kubernetes object that caused the event, or null.</param>
public sealed record CauseEntry(
    long Ordering, DateTimeOffset Time, PersistenceId Entity, string Text, CorrelationId Correlation, ObjectRef? ObjectRef);
