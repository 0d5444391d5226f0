using Fabric.Messages;

namespace Fabric.History;

/// <summary>A difference between the journal and Open vSwitch or the kernel.</summary>
/// <param name="Kind">The kind of difference, such as <c>flow missing</c>.</param>
/// <param name="Subject">The port, link, device or table that it is about.</param>
/// <param name="Expected">The expected value; null if the object should not exist.</param>
/// <param name="Actual">The actual value; null if the object does not exist.</param>
/// <param name="Cause">The event that defines the expected value; null if there is none.</param>
public sealed record Difference(string Kind, string Subject, string? Expected, string? Actual, EventReference? Cause)
{
    /// <summary>How to fix the difference; null if that is obvious.</summary>
    public string? Remedy { get; init; }
}

/// <summary>Refers to an event: a stream's last event of a given name, the event that stored an interned string, or a feature-specific subtype.</summary>
public abstract record EventReference
{
    public sealed record Event(PersistenceId Stream, string Name) : EventReference;

    public sealed record Text(long Id) : EventReference;
}
