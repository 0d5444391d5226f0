using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.Policy;

/// <summary>Adds policy verdicts to <c>fabric trace</c> and <c>fabric why</c>.</summary>
internal sealed class PolicyTrace : ITraceStep
{
    public PacketOutcome Explain(PacketOutcome end, Packet packet, TracedEnds ends) =>
        end is PacketOutcome.Dropped dropped && ends.Refusal(dropped.Node.State, dropped.Verdict.Table) is { } verdict
            ? dropped with { Explanation = new PolicyDrop(verdict) } : end;

    /// <summary>The rule whose verdict this flow applied.</summary>
    public string? Describe(Flow flow, PastNode node, TracedEnds? ends)
    {
        if (!Cookie.TryRead(flow.Cookie, out var cookie) || cookie.Kind != PolicyFeature.FlowKind)
            return null;
        if (flow.Match.Find(OxmField.ConjId) is { } id && node.State.Policies.Rules.TryGetValue((uint)id.Value, out var rule))
            return rule.ToString();
        // A rule for all peers and ports is a single flow, which does not contain the rule id.
        return TracedVerdicts.DirectionOf(flow.Table) is { } direction ? ends?.Ask(node.State, direction)?.Rule?.ToString() : null;
    }

    public TraceAnswer AddTo(TraceAnswer answer, Exchange exchange) => PolicyProperties.OfTrace.AddTo(answer,
        exchange.Fault is PacketOutcome.Dropped { Ruling: { } verdict, Explanation.Remedy: var remedy } end
            ? TracedPolicy.Of(end.Node.Name, verdict) with { Remedy = remedy }
            : null);

    public async Task<CauseChain?> FindCauseAsync(Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories,
        CancellationToken cancellationToken) =>
        exchange.Fault is PacketOutcome.Dropped { Verdict.Flow: not null, ConntrackFault: null, Ruling: { } verdict } end
            ? await new PolicyCauses(histories[end.Node.Name]).OfAsync(verdict, end.Node.State, cancellationToken) : null;

    public string? FindOverride(Exchange exchange)
    {
        var verdict = exchange.Fault is PacketOutcome.Dropped dropped ? dropped.Ruling
            : exchange.Packet?.End is PacketOutcome.Delivered delivered ? exchange.Ends?.Ask(delivered.Node.State, PolicyDirection.Ingress) : null;
        return verdict?.Rule is { Tier: PolicyTier.Admin } rule ? $"{rule.Policy}" : null;
    }
}

internal sealed record PolicyDrop(PolicyVerdict Ruling) : DropExplanation(Ruling.Reason, Ruling.Remedy);

public static class PolicyProperties
{
    internal static AnswerProperty<TracedPolicy> OfTrace => new("policy", PolicyAnswerJson.Default.TracedPolicy);

    extension(TraceAnswer answer)
    {
        /// <summary>The policy that dropped the packet or its reply; null if none did.</summary>
        public TracedPolicy? Policy => OfTrace.Of(answer);
    }

    extension(PacketOutcome.Dropped dropped)
    {
        /// <summary>The policy verdict that caused the drop; null if no policy did.</summary>
        public PolicyVerdict? Ruling => (dropped.Explanation as PolicyDrop)?.Ruling;
    }
}

/// <summary>Why policies dropped a packet.</summary>
/// <param name="Pod">The pod whose policies dropped it: NAMESPACE/NAME.</param>
/// <param name="Rule">The rule that denies it; null if it is dropped because no rule allows it.</param>
/// <param name="Closest">The rules that nearly allow it, each with the difference.</param>
/// <param name="Remedy">What to change.</param>
public sealed record TracedPolicy(
    NodeName Node, string Pod, PolicyDirection Direction, string Reason, PolicyRule? Rule, ImmutableArray<string> Closest, string? Remedy)
{
    public static TracedPolicy Of(NodeName node, PolicyVerdict verdict) => new(
        node, verdict.Pod.Key, verdict.Direction, verdict.Reason, verdict.Rule, [.. verdict.Closest.Select(c => c.ToString())], verdict.Remedy);
}
