namespace Fabric.Actors;

/// <summary>Options of the host that runs the entity actors: its identity as a journal writer, and its limits.</summary>
public sealed record HostOptions
{
    public const int DefaultSnapshotEvery = 256;

    /// <summary>The node's name, which is part of every commit id.</summary>
    public required string Writer { get; init; }

    /// <summary>Grows with each start of this writer, so that commit ids never repeat.</summary>
    public required long Incarnation { get; init; }

    /// <summary>Returns the highest <see cref="Messages.FormatLevel"/> that may be written. Called before each append; it never decreases.</summary>
    public Func<int> MaxFormatLevel { get; init; } = () => int.MaxValue;

    /// <summary>A stream gets a snapshot after this many events.</summary>
    public int SnapshotEvery { get; init; } = DefaultSnapshotEvery;

    /// <summary>How often an entity may fail within <see cref="RestartWindow"/> before it stays stopped.</summary>
    public int RestartLimit { get; init; } = 3;

    public TimeSpan RestartWindow { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The idle time after which an entity without timers or waiting callers is passivated.</summary>
    public TimeSpan PassivateAfter { get; init; } = TimeSpan.FromMinutes(2);

    public int MailboxWarningDepth { get; init; } = 10_000;

    /// <summary>The number of appends with an unknown outcome after which a command fails.</summary>
    public int MaxUnknownOutcomes { get; init; } = 3;

    /// <summary>The deadline of asks between entities.</summary>
    public TimeSpan InternalAskDeadline { get; init; } = TimeSpan.FromSeconds(10);
}
