using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.Policy;

/// <summary>Adds policy verdicts to <c>fabric trace</c> and <c>fabric why</c>.</summary>
internal sealed class PolicyTrace : ITraceStep
{
    /// <summary>A denied packet ends at its policy's flow. The lookups after that only concern its copies for the agent.</summary>
    public PacketTrace AdjustTrace(PacketTrace trace)
    {
        var copyLookups = trace.Steps.Reverse().TakeWhile(step => step.Table is (byte)PolicyLayout.EgressDeniedTable or (byte)PolicyLayout.DropShareTable);
        var steps = trace.Steps[..^copyLookups.Count()];
        return steps.Length < trace.Steps.Length && steps is [.., { Flow: { } verdict }]
            ? new PacketTrace(steps, new TraceVerdict.Dropped(DropReason.ByFlow, verdict.Table, verdict))
            : trace;
    }

    public PacketOutcome Explain(PacketOutcome outcome, Packet packet, TracedEndpoints ends) =>
        outcome is PacketOutcome.Dropped dropped && ends.FindDenial(dropped.Node.State, dropped.Verdict.Table) is { } verdict
            ? dropped with { Explanation = new PolicyDrop(verdict) } : outcome;

    /// <summary>The rule whose verdict this flow applied.</summary>
    public string? Describe(Flow flow, PastNode node, TracedEndpoints? ends)
    {
        if (!Cookie.TryRead(flow.Cookie, out var cookie) || cookie.Kind != PolicyFeature.FlowKind)
            return null;
        if (flow.Match.Find(OxmField.ConjId) is { } id && node.State.Policies.Rules.TryGetValue((uint)id.Value, out var rule))
            return rule.ToString();
        // A rule for all peers and ports is a single flow without the rule id, so the rule is found by evaluating the policies.
        return TracedVerdicts.DirectionOf(flow.Table) is { } direction ? ends?.EvaluatePolicies(node.State, direction)?.Rule?.ToString() : null;
    }

    public TraceResult AddTo(TraceResult result, Exchange exchange) => PolicyProperties.TraceProperty.AddTo(result,
        exchange.Fault is PacketOutcome.Dropped { PolicyVerdict: { } verdict, Explanation.Remedy: var remedy } end
            ? TracedPolicy.Of(end.Node.Name, verdict) with { Remedy = remedy }
            : null);

    public async Task<CauseChain?> FindCauseAsync(Exchange exchange, IReadOnlyDictionary<NodeName, NodeHistory> histories,
        CancellationToken cancellationToken) =>
        exchange.Fault is PacketOutcome.Dropped { Verdict.Flow: not null, ConntrackFault: null, PolicyVerdict: { } verdict } end
            ? await new PolicyCauses(histories[end.Node.Name]).FindAsync(verdict, end.Node.State, cancellationToken) : null;

    public string? FindOverride(Exchange exchange)
    {
        var verdict = exchange.Fault is PacketOutcome.Dropped dropped ? dropped.PolicyVerdict
            : exchange.Packet?.Outcome is PacketOutcome.Delivered delivered
                ? exchange.Ends?.EvaluatePolicies(delivered.Node.State, PolicyDirection.Ingress) : null;
        // A namespace can overrule the tier Baseline, but no other cluster-wide policy.
        ImmutableArray<PolicyRef> deciding = verdict?.Rule is { Tier: not PolicyTier.Baseline } rule ? [rule.Policy] : verdict?.IsolatingPolicies ?? [];
        return deciding.FirstOrDefault(policy => policy.Namespace is null)?.ToString();
    }
}

internal sealed record PolicyDrop(PolicyVerdict PolicyVerdict) : DropExplanation(PolicyVerdict.Reason, PolicyVerdict.Remedy);

public static class PolicyProperties
{
    internal static ResultProperty<TracedPolicy> TraceProperty => new("policy", PolicyResultJson.Default.TracedPolicy);

    extension(TraceResult result)
    {
        /// <summary>The policy that dropped the packet or its reply; null if none did.</summary>
        public TracedPolicy? Policy => TraceProperty.ReadFrom(result);
    }

    extension(PacketOutcome.Dropped dropped)
    {
        /// <summary>The policy verdict that caused the drop; null if no policy did.</summary>
        public PolicyVerdict? PolicyVerdict => (dropped.Explanation as PolicyDrop)?.PolicyVerdict;

        /// <summary>The same drop by a policy, with other details of its verdict.</summary>
        public PacketOutcome.Dropped WithVerdict(PolicyVerdict verdict) =>
            dropped with { Explanation = (PolicyDrop)dropped.Explanation! with { PolicyVerdict = verdict } };
    }
}

/// <summary>Why policies dropped a packet.</summary>
/// <param name="Pod">The pod whose policies dropped it: NAMESPACE/NAME.</param>
/// <param name="Rule">The rule that denies it; null if it is dropped because no rule allows it.</param>
/// <param name="NearMisses">The rules that nearly allow it, each with the difference.</param>
/// <param name="Remedy">What to change.</param>
public sealed record TracedPolicy(
    NodeName Node, string Pod, PolicyDirection Direction, string Reason, PolicyRule? Rule,
    [property: JsonPropertyName("closest")] ImmutableArray<string> NearMisses, string? Remedy)
{
    public static TracedPolicy Of(NodeName node, PolicyVerdict verdict) => new(
        node, verdict.Pod.Key, verdict.Direction, verdict.Reason, verdict.Rule, [.. verdict.NearMisses.Select(c => c.ToString())], verdict.Remedy);
}
