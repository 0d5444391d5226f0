using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>One failure of a route, with the facts about its client, its server and the nodes between them.</summary>
/// <param name="failure">What was observed. With <see cref="Symptom.NoFailure"/>, it stands for a leg on which nothing is known to fail.</param>
internal sealed class Case(Facts facts, RoutePlan plan, ClientRoute route, Finding failure)
{
    /// <summary>A change that lies further before a failure did not begin it.</summary>
    private static readonly TimeSpan s_maxDelay = TimeSpan.FromMinutes(1);

    public Facts Facts => facts;

    public EvidenceSource Source => facts.Source;

    public RoutePlan Plan => plan;

    public ClientRoute Route => route;

    public Finding Failure => failure;

    public Symptom Symptom => failure.Symptom;

    public Leg? Leg => failure.Leg;

    public bool IsOngoing => failure.Period.IsOpen;

    public bool IsWithoutFailure => Is(Symptom.NoFailure);

    /// <summary>From its first failed attempt to its last.</summary>
    public Period Span => failure.Failures is [var first, ..] ? new(first.Time, failure.Failures[^1].Time)
        : failure.Period.Intersect(new Period(Source.Range.Since, Source.EndTime));

    public Attempt? LastAttempt => failure.Failures.LastOrDefault();

    public IpAddress? Dialled => LastAttempt is { IsProbe: false } own ? own.Flow.RequestedAddress : route.DialledFor(Leg);

    /// <summary>The target's workload, so that the failures of its pods read alike.</summary>
    public string Server => route.NameOf(Leg);

    /// <summary>Whether an attempt of the client itself has succeeded with this target before the failure.</summary>
    public bool HasWorked => Successes.Any(time => time <= Span.From + Attempt.Tolerance);

    /// <summary>The present state of the client's network; null for a failure that has ended, and if it can't be read.</summary>
    public NetworkView? ClientView { get; init; }

    /// <inheritdoc cref="ClientView"/>
    public NetworkView? ServerView { get; init; }

    /// <summary>Where the packets pass a node's own network.</summary>
    public ImmutableArray<HostHop> Hops { get; init; } = [];

    /// <summary>Null unless it was asked for, and the failure is ongoing.</summary>
    public ProbeReport? Probe => IsOngoing ? route.Probe : null;

    /// <summary>The client's own connections that the probe has watched.</summary>
    public ImmutableArray<ObservedConnection> Observed => plan.Role == PlanRole.Connection ? Probe?.Observed ?? [] : [];

    public PodRecord? ClientPod => route.Client is { Pod: null, HostPod: null } ? null : facts.StatesOf(route.Client).LastOrDefault();

    /// <summary>The states of the server's Pod, oldest first.</summary>
    public List<PodRecord> ServerStates => field ??= Leg is null ? [] : facts.StatesOf(Leg.Target, Leg.Port);

    public List<NetworkError> ClientErrors => field ??= [.. facts.ErrorsOf(route.Client, Span)];

    /// <summary>The client's errors that name this target.</summary>
    public List<NetworkError> TargetErrors => field ??= ClientErrors.FindAll(error =>
        error.Peer is not null && ((error.Peer, error.Port) == (Leg?.Address, Leg?.Port) || (error.Peer, error.Port) == (Dialled, route.Port)));

    /// <summary>The server's errors that concern the route's protocol and port.</summary>
    public List<NetworkError> ServerErrors =>
        field ??= Leg is null ? [] : [.. facts.ErrorsOf(Leg.Target, Span).Where(error => StackErrors.AppliesTo(error, route, Leg))];

    /// <summary>The node from which the packets leave for an address outside the pod network, if that is the client's.</summary>
    public NodeName? ExitNode => Leg is { Target.Pod: null } leg && leg.Exits.TrueForAll(exit => exit.Outcome.Node.Name == route.Client.Node)
        && LastAttempt?.Flow.Target.Kind != TrafficEndKind.Pod ? route.Client.Node : null;

    /// <summary>The address with which the host's conntrack saw the packets leave the client's node.</summary>
    public IpAddress? LeftAs => ExitNode is { } node && Leg!.Target.Node != node
        ? TargetErrors.FindLast(error => error.Kind == NetworkErrorKind.Forwarded)?.Sender : null;

    /// <summary>The client's attempts of the last minute, to any destination.</summary>
    public List<Attempt> RecentAttempts =>
        field ??= plan.Attempts.FindAll(a => route.Client.Addresses.Contains(a.Flow.Source.Address) && Source.EndTime - a.Time < s_maxDelay && !a.IsProbe);

    private IEnumerable<DateTimeOffset> Successes => route.Attempts.Where(p => p.Attempt is { IsSuccess: true, IsProbe: false } && failure.AppliesTo(p.Leg))
        .Select(p => p.Attempt.Time).Concat(route.RepliesFrom(Leg));

    public bool Is(Symptom symptoms) => (Symptom & symptoms) != 0;

    /// <summary>The failure with a reason of its own, in place of what was observed.</summary>
    /// <param name="subject">What is at fault. Findings of one hypothesis with equal subjects form one incident.</param>
    public Finding Explain(object subject, string reason, params IEnumerable<string> evidence) =>
        failure with { Subject = subject, Reason = reason, IsRestated = true, Evidence = [.. failure.Evidence, .. evidence] };

    /// <summary>Whether the failure began with something that happened at this time: it followed soon, and nothing worked in between.</summary>
    public bool BeganAt(DateTimeOffset time) => failure.Period.From is var start && time - start < Attempt.Tolerance && start - time < s_maxDelay
        && !Successes.Any(success => success - time > Attempt.Tolerance && success < start);

    /// <summary>A stricter <see cref="BeganAt"/>, for a change that is usually harmless: the connections worked until then, and not after.</summary>
    public bool WorkedUntil(DateTimeOffset time) => Successes.Any(success => success < time)
        && !Successes.Any(success => success - time > Attempt.Tolerance / 2 && success < failure.Period.From);

    /// <summary>Whether the client has made no attempt to the destination since it began something else, or none for a minute.</summary>
    public bool HasSwitchedAt(DateTimeOffset time) =>
        route.LastAttemptTime is not { } last || last - time < Attempt.Tolerance || Source.EndTime - last > s_maxDelay;

    /// <summary>The latest change on the packets' way with which the failure began, unless the failure has outlasted its reversal.</summary>
    /// <param name="isFault">Selects the changes.</param>
    /// <param name="reverses">Whether the second change undoes the first.</param>
    public (HostHop Hop, HostChange Change)? FindChange(Func<HostHop, HostChange, bool> isFault, Func<HostChange, HostChange, bool> reverses) => (
        from hop in Hops
        let changes = facts.Of(hop.Node).HostChanges
        from change in changes
        where isFault(hop, change) && BeganAt(change.At)
        where !changes.Any(later => later.At > change.At && reverses(change, later) && Span.To - later.At > Facts.CurrentTime)
        orderby change.At
        select ((HostHop, HostChange)?)(hop, change)).LastOrDefault();
}

/// <summary>An address that a node's own network must reach for a connection to work.</summary>
/// <param name="Route">How the node routed it during the failure; null if that is not known.</param>
internal sealed record HostHop(NodeName Node, IpAddress Destination, RouteScan? Route)
{
    public string Describe(HostChange change) => $"At {DiagnosisText.Time(change.At)}, {change} on {Node}.";
}
