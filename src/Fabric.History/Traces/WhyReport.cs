using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Builds the output of <c>fabric why</c>: how a packet's verdict (whether it arrives and gets a reply) changed over a period.</summary>
public static class WhyReport
{
    /// <param name="confirmed">For each change that was checked against Open vSwitch, whether it gave the same verdicts.</param>
    public static async Task<WhyResult> BuildAsync(VerdictHistory history, EventBound since, IReadOnlyDictionary<VerdictFlip, bool> confirmed,
        CancellationToken cancellationToken)
    {
        var flips = ImmutableArray.CreateBuilder<WhyFlip>();
        foreach (var flip in history.Flips)
        {
            var cause = await flip.FindCauseAsync(cancellationToken);
            flips.Add(new WhyFlip(flip.Event.Envelope.Hlc.Time, flip.Node.Name, flip.Event.Ordering, flip.IsRecovery, flip.WasTransient,
                ReferenceEquals(flip, history.DecisiveFlip), flip.After.ToString(), cause, Remedies.Suggest(flip, cause),
                confirmed.TryGetValue(flip, out var agrees) ? agrees : null));
        }
        return new WhyResult(history.Query.ToString(), history.BeginsAt ?? since.Time
            ?? history.FirstTime, history.First.ToString(), history.First.IsAnswered,
            history.Last.ToString(), history.Last.IsAnswered, history.Last.HasSourceAndTarget, history.EventCount,
            flips.ToImmutable(), history.Gaps)
        {
            Notes = history.Notes,
            Until = history.Until,
            StartsAtPodCreation = history.BeginsAt is not null,
            HasNoInitialVerdict = history.HasNoInitialVerdict,
        };
    }
}

/// <summary>The output of <c>fabric why</c>.</summary>
/// <param name="Since">The start of the period, or the time of the first verdict after both source and target existed.</param>
/// <param name="Before">The verdict at the start.</param>
/// <param name="Now">The verdict at the end.</param>
/// <param name="HasSourceAndTarget">False if the source or target is on none of these nodes at the end.</param>
/// <param name="Events">The number of events replayed.</param>
public sealed record WhyResult([property: JsonPropertyName("question")] string Query, DateTimeOffset Since, string Before,
    bool WasAnswered, string Now, bool IsAnswered, [property: JsonPropertyName("hasPacket")] bool HasSourceAndTarget,
    long Events, ImmutableArray<WhyFlip> Flips, ImmutableArray<HistoryGap> Gaps) : ExtensibleResult
{
    /// <summary>Notes from features on the final verdict, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>The end of the period; null for the end of the journals.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>Whether the source or target did not exist before <see cref="Since"/>.</summary>
    [JsonIgnore]
    public bool StartsAtPodCreation { get; init; }

    /// <summary>Whether the source or target did not exist before the first change, so that <see cref="Before"/> is not a failure.</summary>
    [JsonIgnore]
    public bool HasNoInitialVerdict { get; init; }
}

/// <summary>An event that changed the verdict.</summary>
/// <param name="Time">The event's HLC time.</param>
/// <param name="IsRecovery">Whether packets were answered from then on.</param>
/// <param name="WasTransient">Whether the verdict was transient, and ended with this event.</param>
/// <param name="IsDecisive">Whether this event caused the final verdict.</param>
/// <param name="Verdict">The new verdict.</param>
/// <param name="Cause">The cause chain, starting with this event.</param>
/// <param name="Remedy">A suggested fix; null if none is needed or known.</param>
/// <param name="Confirmed">Whether Open vSwitch gave the same verdicts for the flows before and after the event; null if not checked.</param>
public sealed record WhyFlip(DateTimeOffset Time, NodeName Node, long Ordering,
    [property: JsonPropertyName("isForBetter")] bool IsRecovery, [property: JsonPropertyName("wasBrief")] bool WasTransient, bool IsDecisive,
    string Verdict, CauseChain Cause, string? Remedy, bool? Confirmed);
