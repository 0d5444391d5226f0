using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>The flows of network policies, and the meter for copies of the packets that they drop.</summary>
/// <param name="copies">Ignored if the datapath has no meters: the agent then gets no copies.</param>
public sealed class PolicyFlowSource(DropCopies copies) : IFlowSource, IRefusalSource
{
    private PolicyPlan? _plan;

    public static CauseRule Causes { get; } =
        new(PoliciesChanged.StreamKind, [PolicyOwner.Kind], (e, after) => e is PoliciesChanged c ? OwnersOf(c, after) : []);

    /// <summary>The pods whose listening ports are known. For any other pod, a connection that conntrack has lost is stalled.</summary>
    public ImmutableDictionary<AttachmentId, PodListeningPorts> ListeningPorts { get; set; } = ImmutableDictionary<AttachmentId, PodListeningPorts>.Empty;

    /// <summary>The pods' open connections that the host translates.</summary>
    public ImmutableHashSet<HostTranslation> HostTranslations { get; set; } = [];

    /// <summary>The flows that drop mid-stream packets until the pod is in <see cref="ListeningPorts"/>, each with the pod's attachment.</summary>
    public IEnumerable<(FlowKey Flow, AttachmentId Attachment)> AwaitingListeningPorts => _plan?.AwaitingListeningPorts ?? [];

    /// <summary>
    /// For each rule with a domain name, the conjunctive match flow that recognizes already accepted connections by their conntrack label. The flows for
    /// resolved addresses must copy its table, priority and action.
    /// </summary>
    public static IEnumerable<Flow> DomainClausesOf(PolicyState policies)
    {
        var orders = RuleOrders.Of(policies.Rules.Values);
        return from rule in policies.Rules.Values
               where rule.Domain is not null
               let part = PolicyFlows.DomainClause(rule, RulePosition.Of(rule, orders))
               select new Flow { Table = part.Key.Table, Priority = part.Key.Priority, Match = part.Key.Match, Actions = part.Actions };
    }

    public void Start(NodeState state, NetworkParameters network, bool hasMeters) =>
        _plan = new PolicyPlan(state.Bridge.Configured!, hasMeters ? copies : DropCopies.None);

    public Plan Update(Plan plan, NodeState state) => _plan!.Update(plan, state, ListeningPorts, HostTranslations);

    public IEnumerable<Meter> MetersOf(NodeState state) => copies switch
    {
        DropCopies.All when state.Policies.FiltersPods => [PolicyFlows.RecordMeter, .. PolicyPlan.SelectedPorts(state).Select(DropShares.MeterOf)],
        DropCopies.Logged when state.Policies.LogsDrops => [PolicyFlows.DropMeter],
        _ => [],
    };

    /// <summary>Whether the owner's flows enforce policies.</summary>
    public bool IsFilter(PersistenceId owner) => owner.Kind == PolicyOwner.Kind;

    public IEnumerable<FlowKey> FiltersOf(AttachmentId attachment) => _plan?.FlowsOf(attachment) ?? [];

    public IEnumerable<AttachmentId> UnprotectedAttachments(RefusedPart part) =>
        IsFilter(part.Owner) ? part.Flows.SelectMany(flow => _plan!.PodsExposedIfMissing(part.Owner, flow.Flow.Key)) : [];

    // A flow that isolates a pod belongs to no single rule.
    public IEnumerable<FlowRefusal> AffectedObjects(RefusedPart part, NodeState state) => !IsFilter(part.Owner) ? [] : part.Flows.SelectMany(flow =>
        _plan!.RulesOf(part.Owner, flow.Flow.Key).Select(state.Policies.Rules.GetValueOrDefault).OfType<PolicyRule>().ToArray() is { Length: > 0 } rules
            ? rules.Select(rule => new FlowRefusal(rule.Policy.Kind, rule.Policy.Namespace, rule.Policy.Name, part.Reason))
            : state.Ports.Where(port => FiltersOf(port.Key).Contains(flow.Flow.Key)).SelectMany(port => FlowRefusal.OfPod(port.Value, part.Reason)));

    private static IEnumerable<PersistenceId> OwnersOf(PoliciesChanged change, NodeState after)
    {
        var pods = change.Pods.Select(p => p.Key).Concat(change.RemovedPods).ToHashSet(StringComparer.Ordinal);
        var addresses = after.Ports.Values.Where(p => p.Request?.Pod is { } pod
            && pods.Contains(PodPolicies.KeyOf(pod.Namespace, pod.Name, p.Request.Virtual?.Network))).SelectMany(p => p.Addresses);
        return change.Sets.SelectMany(s => s.Added.Concat(s.Removed)).Select(p => PolicyOwner.Of(p.Block))
            .Concat(change.Rules.Select(r => r.Id).Concat(change.RemovedRules).Select(rule => new PersistenceId(PolicyOwner.Kind, $"{rule}")))
            .Concat(addresses.Select(a => PolicyOwner.Of(new Cidr(a.Address, a.Address.Width))));
    }
}

/// <summary>Which of the packets that policies drop are copied to the agent.</summary>
public enum DropCopies
{
    None,

    /// <summary>Packets dropped for pods and rules that have logging enabled.</summary>
    Logged,

    /// <summary>All dropped packets, as flow records need.</summary>
    All,
}
