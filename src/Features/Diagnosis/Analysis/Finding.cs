using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>The reason why one client's connections to a destination (a <see cref="ClientRoute"/>) failed during a period.</summary>
/// <param name="Subject">What is at fault, such as a rule, a Service or a node. Findings with the same cause and subject form one incident.</param>
/// <param name="Reason">Completes the sentence "A can't reach B: …".</param>
/// <param name="Leg">The affected target; null if all targets are affected.</param>
internal sealed record Finding(Cause Cause, object Subject, string Reason, Period Period, Leg? Leg = null) : Verdict
{
    public Symptom Symptom { get; init; }

    /// <summary>The name of the hypothesis that explains it.</summary>
    public string? Explanation { get; init; }

    /// <summary>Whether that hypothesis has replaced its subject and reason.</summary>
    public bool IsRestated { get; init; }

    /// <summary>Equal for the findings of one incident. One fault may show in several ways.</summary>
    public (object Kind, object Subject) Key => (IsRestated ? Explanation! : Cause, Subject);

    public ImmutableArray<ObjectChange> Changes { get; init; } = [];

    /// <summary>The description of the journal event that started the failure; null if it is unknown or already covered by <see cref="Changes"/>.</summary>
    public string? Origin { get; init; }

    /// <inheritdoc cref="Incident.Events"/>
    public EventChain? Events { get; init; }

    /// <summary>The NetworkPolicies that isolate the pod, if it fails because none of their rules allows the connection.</summary>
    public ImmutableArray<PolicyRef> IsolatingPolicies { get; init; } = [];

    public ImmutableArray<string> Evidence { get; init; } = [];

    /// <summary>The sockets of a refusing server; null if they were not read.</summary>
    public ImmutableArray<Listener>? Listeners { get; init; }

    /// <summary>An inference, as a sentence. <see cref="Reason"/> and <see cref="Evidence"/> have only what was observed.</summary>
    public string? LikelyCause { get; private init; }

    /// <inheritdoc cref="Incident.NotChecked"/>
    public ImmutableArray<string> NotChecked { get; init; } = [];

    /// <inheritdoc cref="Incident.IsFoundNow"/>
    public bool IsFoundNow { get; init; }

    /// <summary>Whether a later change only unmasked this denial, by removing an earlier drop.</summary>
    public bool WasMasked { get; init; }

    /// <summary>Whether other connections to the same target succeeded between the failures.</summary>
    public bool IsIntermittent { get; init; }

    public Remedy? Remedy { get; init; }

    /// <summary>The failed attempts that it explains.</summary>
    public ImmutableList<Attempt> Failures { get; set; } = [];

    /// <summary>Whether the cause drops only some packets.</summary>
    public bool IsPartial => IsIntermittent || Cause is Cause.Mtu or Cause.ConntrackFull or Cause.PacketLoss;

    /// <summary>Whether it ended before a client's first retransmission, like the intermediate states of an update.</summary>
    public bool IsMomentary => Period.To - Period.From < TimeSpan.FromSeconds(1);

    /// <summary>Adds an inference. There is none without a fact that supports it.</summary>
    public Finding Infer(string fact, string likelyCause) => this with { Evidence = [.. Evidence.Union([fact])], LikelyCause = likelyCause };

    /// <summary>Dates a failure that no attempt shows.</summary>
    public Finding Since(DateTimeOffset start) => this with { Period = Period.Since(start), IsFoundNow = false };

    public bool AppliesTo(Leg? leg) => Leg is null || leg is null || Leg == leg;

    /// <summary>Whether this cause accounts for a failed attempt. An attempt with a null outcome was denied by a policy.</summary>
    /// <param name="leg">The attempt's target; null if no endpoint or an unexpected one was chosen.</param>
    /// <param name="margin">Widens the period at both ends.</param>
    public bool Explains(Attempt attempt, Leg? leg, TimeSpan margin) => AppliesTo(leg) && Period.Contains(attempt.Time, margin) && Cause switch
    {
        _ when attempt.Outcome == TrafficOutcome.Untracked => Cause != Cause.Mtu,
        _ when attempt.Outcome is TrafficOutcome.NoSourcePort or TrafficOutcome.Reset or TrafficOutcome.Closed => false,
        _ when attempt.Outcome is TrafficOutcome.Stalled or TrafficOutcome.NoReply =>
            Cause is Cause.NoPod or Cause.Policy or Cause.Dropped or Cause.Mtu or Cause.NodeDown or Cause.BrokenPath or Cause.SwitchDown,
        Cause.NoService or Cause.NoEndpoint or Cause.WrongPort or Cause.SourceRange => leg is null || attempt.Outcome == TrafficOutcome.Unanswered,
        Cause.NoPod => leg is null || attempt.Outcome is TrafficOutcome.Unanswered or TrafficOutcome.Unreachable,
        Cause.Policy or Cause.Dropped => attempt.Outcome is null or TrafficOutcome.Unanswered,
        Cause.Mtu => attempt is { Outcome: TrafficOutcome.Unanswered, Protocol: not PacketProtocol.Tcp },
        _ => attempt.Outcome is TrafficOutcome.Unanswered or TrafficOutcome.Unreachable,
    };

    /// <summary>The changes that came just before a failure began.</summary>
    /// <param name="lag">How long the node had been behind by then.</param>
    public static ImmutableArray<ObjectChange> ChangesBefore(DateTimeOffset start, IEnumerable<ObjectChange> candidates, TimeSpan lag = default) =>
    [
        .. candidates.Where(change => change.At - start < TimeSpan.FromSeconds(1) && start - change.At < 2 * Attempt.Tolerance + lag)
            .GroupBy(change => change.Object, (_, changes) => changes.MinBy(change => (change.At - start).Duration())!).OrderBy(change => change.At),
    ];
}
