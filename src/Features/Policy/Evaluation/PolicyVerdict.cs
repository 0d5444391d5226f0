using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The policy verdict on a connection at one of its ends.</summary>
/// <param name="Pod">The pod whose policies were evaluated.</param>
/// <param name="Direction">Whether the connection begins at the pod (egress) or ends there.</param>
/// <param name="Rule">The rule that decided; null if none did.</param>
/// <param name="NearMisses">If no rule allows the connection: those that nearly do, the closest first.</param>
public sealed record PolicyVerdict(
    PodPolicies Pod, PolicyDirection Direction, ConnectionTuple Connection, PolicyOutcome Outcome, PolicyRule? Rule, ImmutableArray<NearMiss> NearMisses)
{
    /// <summary>Hundreds of policies may select a pod.</summary>
    private const int MaxNamed = 5;

    public bool IsAllowed => Outcome is PolicyOutcome.NotSelected or PolicyOutcome.Accepted;

    /// <summary>The policies that isolate the pod in this direction, including those without rules.</summary>
    public ImmutableArray<PolicyRef> IsolatingPolicies { get; init; } = [];

    /// <summary>In a state of the last release: the pod's connection to a Service that forwards to the target of <see cref="Connection"/>.</summary>
    public ConnectionTuple? Service { get; init; }

    /// <summary>Whether a denied egress connection is known to go to the API server.</summary>
    public bool IsToApiServer { get; init; }

    /// <summary>The reason for the verdict, worded to follow "dropped: ".</summary>
    public string Reason => Service is { } service
        ? $"{Decision}; the Service at {service.Target} port {service.Port} forwards to {Connection.Target} port {Connection.Port}"
        : Decision;

    /// <summary>The policies that deny the connection, or isolate the pod, without their rules, because they exceed their namespace's budget.</summary>
    internal ImmutableArray<PolicyRef> OverBudgetPolicies => IsAllowed ? []
        : [.. (Pod.OverBudgetPolicies ?? []).Where(policy => policy == Rule?.Policy || IsolatingPolicies.Contains(policy))];

    private string Decision => Outcome switch
    {
        _ when OverBudgetPolicies is { IsEmpty: false } policies =>
            $"namespace {Pod.Namespace} exceeds its budget for policies on this node, which closes {JoinNames(policies)}",
        PolicyOutcome.NotSelected => $"no policy selects pod {Pod.Key} for {EnumNames.Of(Direction)}",
        PolicyOutcome.Accepted => Rule?.Domain is { } domain ? $"allowed by {Rule}, for {domain}" : $"allowed by {Rule}",
        PolicyOutcome.Denied => $"denied by {Rule}",
        PolicyOutcome.Closed when Pod.IsDeleted => $"pod {Pod.Key} is closed, because its Pod was deleted",
        PolicyOutcome.Closed => Direction == PolicyDirection.Ingress
            ? $"pod {Pod.Key} is closed, because the policies that select it are not known yet: only its own node reaches it"
            : $"pod {Pod.Key} is closed, because the policies that select it are not known yet: its egress traffic is dropped",
        _ => IsolatingPolicies.IsEmpty
            ? $"NetworkPolicies isolate pod {Pod.Key} for {EnumNames.Of(Direction)}, and have no rule for it"
            : $"no rule of {JoinNames(IsolatingPolicies)} allows it",
    };

    /// <summary>What to change so that the connection is allowed; null if it is.</summary>
    public string? Remedy => PolicyRemedy.For(this);

    private static string JoinNames(ImmutableArray<PolicyRef> policies) => policies switch
    {
        [var only] => only.ToString(),
        { Length: > MaxNamed } => $"{string.Join(", ", policies[..MaxNamed])} and {policies.Length - MaxNamed} more",
        _ => $"{string.Join(", ", policies[..^1])} and {policies[^1]}",
    };
}

/// <summary>The outcome of evaluating policies.</summary>
public enum PolicyOutcome
{
    /// <summary>No policy applies to the connection, so it is allowed.</summary>
    NotSelected,

    /// <summary>A rule allows it.</summary>
    Accepted,

    /// <summary>A rule denies it.</summary>
    Denied,

    /// <summary>NetworkPolicies isolate the pod, and none of their rules allows it.</summary>
    NoRule,

    /// <summary>The policies that select the pod are not known yet, so only its own node can reach it.</summary>
    Closed,
}

/// <summary>A rule that nearly allows the connection.</summary>
/// <param name="IsPortMismatch">True: it allows this peer, but another port. False: it allows this port, but other peers.</param>
/// <param name="Peers">A description of the peers that it allows.</param>
/// <param name="Ports">A description of the ports that it allows.</param>
public sealed record NearMiss(PolicyRule Rule, bool IsPortMismatch, string Peers, string Ports)
{
    public override string ToString() => IsPortMismatch ? $"{Rule} allows {Peers}, but only on {Ports}" : $"{Rule} allows {Ports}, but only {Peers}";
}
