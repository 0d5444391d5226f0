using Fabric.Messages;

namespace Fabric.Ui.Timeline;

/// <summary>The categories of timeline markers, each drawn in its own row.</summary>
public enum MarkKind
{
    /// <summary>Packets may have been dropped: an attachment failed, flows were changed by others, a node did not answer.</summary>
    Fault,

    /// <summary>An agent or Open vSwitch stopped or started.</summary>
    Restart,

    /// <summary>A policy was applied, changed or deleted.</summary>
    Policy,

    /// <summary>Policies denied connections in this minute.</summary>
    Denial,
}

/// <summary>A notable event, shown as a marker on the timeline.</summary>
/// <param name="Time">The hybrid logical clock's time, like all times on the timeline.</param>
/// <param name="Ordering">The event's position in the node's journal; 0 for a denial.</param>
/// <param name="Text">The event's own description.</param>
public sealed record Mark(DateTimeOffset Time, MarkKind Kind, NodeName Node, long Ordering, string Text)
{
    /// <summary>The kind's symbol in text.</summary>
    public char Symbol => Kind switch { MarkKind.Fault => '✗', MarkKind.Restart => '▲', MarkKind.Policy => '◆', MarkKind.Denial => '⊘' };
}
