namespace Fabric.Actors;

/// <summary>The settings of a <see cref="WorkQueue{TKey}"/>.</summary>
/// <param name="Name">The value of the label <c>queue</c> in metrics, in lower case with hyphens. Queues may share a name.</param>
public sealed record WorkQueueOptions(string Name)
{
    /// <summary>The start of the warning about a failure, such as "the status of a network can't be written". Null if the owner reports its failures.</summary>
    public string? Problem { get; init; }

    /// <summary>Whether a failure that lasts also appears in the agent's status, with the <see cref="Problem"/>.</summary>
    public bool IsProblemInStatus { get; init; }

    /// <summary>
    /// What the queue puts into effect, as a plural noun such as "network policies". The node lags while such work is overdue. Null if traffic does
    /// not depend on the queue.
    /// </summary>
    public string? Applies { get; init; }

    /// <summary>The delay after the first failure. It doubles with each further one.</summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromSeconds(1);

    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How many different items are processed at a time.</summary>
    public int Workers { get; init; } = 1;
}
