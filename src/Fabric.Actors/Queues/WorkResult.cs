namespace Fabric.Actors;

/// <summary>The outcome of processing one item of a <see cref="WorkQueue{TKey}"/>.</summary>
public readonly record struct WorkResult
{
    public static WorkResult Done => default;

    /// <summary>When to process the item again, unless it is added before; null: only when it is added.</summary>
    public TimeSpan? Delay { get; private init; }

    /// <summary>Whether the item still counts as waiting, although nothing has failed.</summary>
    public bool IsUnfinished { get; private init; }

    /// <summary>How long the queue starts nothing afterwards, so that further changes share a pass.</summary>
    public TimeSpan Pause { get; init; }

    public WorkFailure? Failure { get; private init; }

    /// <summary>The work is done, and is due again after <paramref name="delay"/>; null: never.</summary>
    public static WorkResult RequeueAfter(TimeSpan? delay) => new() { Delay = delay };

    /// <summary>Some of the work waits for something else. It continues when the item is added, and after <paramref name="delay"/> at the latest.</summary>
    public static WorkResult ContinueAfter(TimeSpan delay) => new() { Delay = delay, IsUnfinished = true };

    /// <summary>The work is retried with backoff.</summary>
    public static WorkResult Failed(WorkFailure failure) => new() { Failure = failure };

    /// <returns><see cref="Done"/> if <paramref name="message"/> is null.</returns>
    public static WorkResult FailedIf(string? message) => message is null ? Done : Failed(new WorkFailure(message));
}

/// <summary>Why an item could not be processed.</summary>
public sealed record WorkFailure(string Message)
{
    /// <summary>The message without what differs between items, such as an object's name. Each cause is logged once while it lasts.</summary>
    public string Cause { get; init; } = Message;

    /// <summary>The delay that a server asked for. It replaces the backoff.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>Whether the other items would fail too, as when a server is down. The whole queue then backs off.</summary>
    public bool AffectsAllItems { get; init; }
}
