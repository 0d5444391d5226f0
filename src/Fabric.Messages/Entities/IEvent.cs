using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary>A persisted event. Its type maps to a manifest, and its property names are part of the storage format.</summary>
public interface IEvent
{
    /// <summary>What happened, as one short English clause for <c>fabric events</c>.</summary>
    string Describe();
}

/// <summary>An event that refers to texts by id; the texts are stored once, in the same commit.</summary>
public interface IInterningEvent : IEvent
{
    /// <summary>The texts that this event refers to, by id. Repeating a stored text does no harm.</summary>
    ImmutableArray<(long Id, string Text)> Texts { get; }
}

/// <summary>An event that is recorded after its change took effect, such as a flow update that Open vSwitch confirms later.</summary>
public interface IBackdatedEvent : IEvent
{
    /// <summary>The earliest time at which it may have begun.</summary>
    DateTimeOffset Began { get; }
}

/// <summary>An event that the cluster acts on, so it must be synced to disk before it is published.</summary>
public interface ISyncedEvent : IEvent;
