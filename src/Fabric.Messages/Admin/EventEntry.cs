using System.Text.Json;

namespace Fabric.Messages;

/// <summary>A journal event, as one line of <c>/v1/events</c>. Ordering is its journal position, and Hlc its hybrid logical clock timestamp.</summary>
/// <param name="Time">The writer's wall clock.</param>
/// <param name="Text">The result of <see cref="IEvent.Describe"/>, or the reason why the event can't be decoded.</param>
/// <param name="Payload">The event as it is stored; null unless it was asked for.</param>
/// <param name="Node">The node whose journal has the event.</param>
/// <param name="ObjectRef">The Kubernetes object that caused the event, or null.</param>
public sealed record EventEntry(
    long Ordering,
    DateTimeOffset Time,
    Hlc Hlc,
    PersistenceId Stream,
    long SequenceNr,
    string Manifest,
    CorrelationId Correlation,
    string? Causation,
    string Text,
    JsonElement? Payload,
    NodeName? Node = null,
    ObjectRef? ObjectRef = null);
