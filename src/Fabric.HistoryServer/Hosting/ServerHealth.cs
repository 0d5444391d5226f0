using System.Collections.Concurrent;
using System.Collections.Immutable;
using Fabric.Archive;

namespace Fabric.HistoryServer;

/// <summary>Work that the server repeats in the background.</summary>
/// <param name="Name">The label <c>task</c> in the metrics.</param>
/// <param name="Reason">The reason of the agents' condition while it fails.</param>
/// <param name="Failure">What its failure means.</param>
internal sealed record Job(string Name, string Reason, string Failure)
{
    public static Job Retention { get; } = new("retention", "RetentionFailed", "old history is not deleted");

    public static Job Certificate { get; } = new("certificate", "CertificateNeedsRenewal", "its certificate needs attention");

    public static Job Merge { get; } = new("merge", "MergeFailed", "small segments are not merged");

    public static Job Index { get; } = new("index", "IndexFailed", "the index is not packed");

    /// <summary>The most urgent first.</summary>
    public static ImmutableArray<Job> All { get; } = [Retention, Certificate, Merge, Index];
}

/// <summary>Which background jobs keep failing. Thread-safe.</summary>
internal sealed class ServerHealth
{
    /// <summary>Every node writes a change into its NodeNetwork, so a single failure does not count.</summary>
    public const int FailuresBeforeFault = 3;

    /// <summary>The reason stays that of the failure which made it a fault, because later ones name other objects.</summary>
    private readonly ConcurrentDictionary<Job, (int Count, string Reason)> _failures = [];

    public ImmutableArray<ServerFault> Faults =>
        [.. from job in Job.All let reason = FaultOf(job) where reason is not null select new ServerFault(job.Reason, $"{job.Failure}: {reason}")];

    /// <returns>Null unless the job keeps failing.</returns>
    public string? FaultOf(Job job) => _failures.TryGetValue(job, out var failures) && failures.Count >= FailuresBeforeFault ? failures.Reason : null;

    public void RecordSuccess(Job job) => _failures.TryRemove(job, out _);

    /// <param name="isReasonStable">Whether the same cause always has the same text, so that another text replaces the reported one.</param>
    public void RecordFailure(Job job, string reason, bool isReasonStable) => _failures.AddOrUpdate(job, (1, reason), (_, before) =>
        before.Count < FailuresBeforeFault ? (before.Count + 1, reason) : (before.Count, isReasonStable ? reason : before.Reason));
}
