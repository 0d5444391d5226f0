using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;

namespace Fabric.Agent.Base;

/// <summary>Changes that a node has received, and should have put into effect by now.</summary>
/// <param name="Kinds">What has changed, such as "network policies". The kind that has waited longest is first.</param>
/// <param name="Since">When the oldest change was received.</param>
/// <param name="Failure">Why it can't be applied; null if the node is only slow.</param>
public sealed record NodeLag(ImmutableArray<string> Kinds, DateTimeOffset Since, string? Failure)
{
    /// <summary>Far above the time that a batch takes, and than the waits of a second or two that some changes include.</summary>
    public static TimeSpan Threshold { get; } = TimeSpan.FromSeconds(5);

    /// <returns>Null if the node does not lag.</returns>
    public static NodeLag? Of(IEnumerable<WorkQueueStatus> queues, DateTimeOffset now) =>
        queues.Where(queue => queue.Applies is not null && queue.LongestWait >= Threshold).OrderByDescending(queue => queue.LongestWait).ToList()
            is [var oldest, ..] overdue
            ? new NodeLag([.. overdue.Select(queue => queue.Applies!).Distinct()], now - oldest.LongestWait, oldest.Failure)
            : null;

    /// <remarks>It has a time and no duration, so that the text of a condition stays the same while the lag lasts.</remarks>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"changes of {string.Join(" and ", Kinds)} since {Since.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'} are not in effect yet")
        + (Failure is null ? "" : $": {Failure}");
}
