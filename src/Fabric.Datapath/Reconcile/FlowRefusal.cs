using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Policies;
using Fabric.Datapath.Services;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>An object that does not work on this node, or only in part, because Open vSwitch refused its flows.</summary>
/// <param name="Kind">A kind of the Kubernetes API, or for other flows the kind of their owner, such as <c>tunnel</c>.</param>
/// <param name="Namespace">Null if the kind has none.</param>
/// <param name="Reason">Open vSwitch's error, and the flow.</param>
public sealed record FlowRefusal(string Kind, string? Namespace, string Name, string Reason)
{
    public const string Pod = "Pod", Service = "Service", Network = "Network";

    public override string ToString() => $"Open vSwitch refused flows of {Kind} {(Namespace is null ? "" : $"{Namespace}/")}{Name}: {Reason}";

    /// <summary>One for each object that the parts belong to, with its first reason.</summary>
    internal static ImmutableArray<FlowRefusal> Of(ImmutableArray<RefusedPart> parts, NodeState state, FlowPlan plan) =>
    [
        .. parts.SelectMany(part => ObjectsOf(part, state, plan).DefaultIfEmpty(new FlowRefusal(part.Owner.Kind, null, part.Owner.Key, part.Reason)))
            .DistinctBy(r => (r.Kind, r.Namespace, r.Name)),
    ];

    /// <summary>Why an attachment would not work, or not be isolated as its policies say; null if none of its flows is refused.</summary>
    internal static string? Of(AttachmentId attachment, ImmutableArray<RefusedPart> parts, NodeState state, FlowPlan plan)
    {
        if (parts.IsEmpty)
            return null;
        PersistenceId?[] owners =
        [
            Port.Id(attachment), state.Bridge.Configured is { } bridge ? Bridge.Id(bridge.Bridge) : null,
            state.Ports.GetValueOrDefault(attachment)?.Request?.Virtual is { } network ? FlowPlan.OwnerOf(network.Network) : null,
        ];
        var policies = plan.PolicyFlowsOf(attachment).ToHashSet();
        return parts.FirstOrDefault(part => owners.Contains(part.Owner) || part.Flows.Any(f => policies.Contains(f.Flow.Key))) is { } found
            ? Of([found], state, plan)[0].ToString()
            : null;
    }

    private static IEnumerable<FlowRefusal> ObjectsOf(RefusedPart part, NodeState state, FlowPlan plan)
    {
        var key = part.Owner.Key;
        return part.Owner.Kind switch
        {
            Port.PersistenceKind => OfPod(state.Ports.GetValueOrDefault(AttachmentId.Parse(key))),
            FlowPlan.NetworkKind => [new FlowRefusal(Network, null, key, part.Reason)],
            FrontendPlan.Kind when FrontendPlan.FrontendOf(part.Owner, state.Services) is { } frontend =>
                [new FlowRefusal(Service, frontend.Namespace, frontend.Name, part.Reason)],
            PolicyOwner.Kind => part.Flows.SelectMany(OfPolicies),
            _ => [],
        };

        IEnumerable<FlowRefusal> OfPod(PortState? port) => port?.Request?.Pod is { } pod ? [new FlowRefusal(Pod, pod.Namespace, pod.Name, part.Reason)] : [];

        // A flow that isolates a pod belongs to no single rule.
        IEnumerable<FlowRefusal> OfPolicies(PlannedFlow flow) =>
            plan.RulesOf(part.Owner, flow.Flow.Key).Select(state.Policies.Rules.GetValueOrDefault).OfType<PolicyRule>().ToArray() is { Length: > 0 } rules
                ? rules.Select(rule => new FlowRefusal(rule.Policy.Kind, rule.Policy.Namespace, rule.Policy.Name, part.Reason))
                : state.Ports.Where(port => plan.PolicyFlowsOf(port.Key).Contains(flow.Flow.Key)).SelectMany(port => OfPod(port.Value));
    }
}
