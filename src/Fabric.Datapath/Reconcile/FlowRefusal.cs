using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>An object, such as a pod or Service, that is broken or degraded on this node because Open vSwitch refused its flows.</summary>
/// <param name="Kind">A kind of the Kubernetes API, or for other flows the kind of their owner, such as <c>tunnel</c>.</param>
/// <param name="Namespace">Null if the kind has none.</param>
/// <param name="Reason">Open vSwitch's error, and the flow.</param>
public sealed record FlowRefusal(string Kind, string? Namespace, string Name, string Reason)
{
    public const string Pod = "Pod", Network = "Network";

    public override string ToString() => $"Open vSwitch refused flows of {Kind} {(Namespace is null ? "" : $"{Namespace}/")}{Name}: {Reason}";

    /// <summary>One refusal for each affected object, with the first reason.</summary>
    internal static ImmutableArray<FlowRefusal> Of(ImmutableArray<RefusedPart> parts, NodeState state, FlowPlan plan) =>
    [
        .. parts.SelectMany(part => BlockedPods(part, state, plan).Concat(ObjectsOf(part, state, plan))
                .DefaultIfEmpty(new FlowRefusal(part.Owner.Kind, null, part.Owner.Key, part.Reason)))
            .DistinctBy(r => (r.Kind, r.Namespace, r.Name)),
    ];

    /// <summary>Why an attachment would not work, or not be filtered; null if none of its flows is refused.</summary>
    internal static string? Of(AttachmentId attachment, ImmutableArray<RefusedPart> parts, NodeState state, FlowPlan plan)
    {
        if (parts.IsEmpty)
            return null;
        PersistenceId?[] owners =
        [
            Port.Id(attachment), state.Bridge.Configured is { } bridge ? Bridge.Id(bridge.Bridge) : null,
            state.Ports.GetValueOrDefault(attachment)?.Request?.Virtual is { } network ? FlowPlan.OwnerOf(network.Network) : null,
        ];
        var filters = plan.RefusalSources.SelectMany(source => source.FiltersOf(attachment)).ToHashSet();
        return parts.FirstOrDefault(part => owners.Contains(part.Owner) || part.Flows.Any(f => filters.Contains(f.Flow.Key))
                || plan.PortsBlockedBy([part]).Contains(Port.Id(attachment))) is { } found
            ? ObjectsOf(found, state, plan).FirstOrDefault(new FlowRefusal(found.Owner.Kind, null, found.Owner.Key, found.Reason)).ToString()
            : null;
    }

    /// <summary>The refusal for the pod of a port; none if the port has no pod.</summary>
    public static IEnumerable<FlowRefusal> OfPod(PortState? port, string reason) =>
        port?.Request?.Pod is { } pod ? [new FlowRefusal(Pod, pod.Namespace, pod.Name, reason)] : [];

    private static IEnumerable<FlowRefusal> BlockedPods(RefusedPart part, NodeState state, FlowPlan plan) =>
        plan.RefusalSources.SelectMany(source => source.UnprotectedAttachments(part)).SelectMany(attachment =>
            OfPod(state.Ports.GetValueOrDefault(attachment), $"{part.Reason}; all traffic of the pod is blocked until it can be filtered"));

    private static IEnumerable<FlowRefusal> ObjectsOf(RefusedPart part, NodeState state, FlowPlan plan) => part.Owner.Kind switch
    {
        Port.PersistenceKind => OfPod(state.Ports.GetValueOrDefault(AttachmentId.Parse(part.Owner.Key)), part.Reason),
        FlowPlan.NetworkKind => [new FlowRefusal(Network, null, part.Owner.Key, part.Reason)],
        _ => plan.RefusalSources.SelectMany(source => source.AffectedObjects(part, state)),
    };
}
