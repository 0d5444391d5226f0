using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>Computes a feature's flows, groups and meters from the state. <see cref="Reconciler"/> compares and sends them.</summary>
/// <remarks>
/// A plan holds the desired flows by owner (a port, Service or other entity). Lives on the event loop. Only <see cref="Start"/> and <see cref="Update"/>
/// are required.
/// </remarks>
public interface IFlowSource
{
    /// <summary>Resets the source for a new plan without any of its flows. Called initially, and after each change of the bridge's parameters.</summary>
    /// <param name="state">A state whose bridge is configured.</param>
    /// <param name="network">The default network.</param>
    void Start(NodeState state, NetworkParameters network, bool hasMeters);

    /// <summary>Updates the feature's flows in a plan to match a state. Unchanged arrays, and an unchanged plan, must remain the same instances.</summary>
    Plan Update(Plan plan, NodeState state);

    /// <summary>Whether the plan must be rebuilt, because an input of <see cref="Start"/> has changed.</summary>
    bool IsOutdated(NodeState state) => false;

    /// <summary>Flows without which a pod on the default network does not work. They belong to the pod's port, so its ADD waits for them.</summary>
    IEnumerable<Flow> ForPod(NetworkParameters network, PodEndpoint pod) => [];

    /// <summary>The feature's meters. If Open vSwitch refuses one, the plan is rebuilt without meters.</summary>
    IEnumerable<Meter> MetersOf(NodeState state) => [];

    /// <summary>The owners whose groups may differ between two states. Comparing with <see cref="NodeState.Initial"/> gives all groups.</summary>
    IEnumerable<GroupUpdate> DiffGroups(NodeState before, NodeState after) => [];

    /// <summary>Removes the feature's learned flows and outdated groups from a dump of the bridge, so that they are not reported as drift.</summary>
    /// <returns>Learned flows to write again.</returns>
    ImmutableArray<Flow> ClaimUnplanned(List<Flow> flows, List<GroupDescription> unplanned, NodeState state) => [];

    /// <summary>Additional conntrack zones with connections of pods on the default network. They are flushed when a pod is detached.</summary>
    IEnumerable<int> ConntrackZones => [];
}

/// <summary>The groups of one owner of flows in two states. They are sent in one bundle with its flows, and enumerated only when needed.</summary>
public sealed record GroupUpdate(PersistenceId Owner, IEnumerable<GroupDescription> Before, IEnumerable<GroupDescription> After)
{
    /// <summary>The connections to flush once the bridge has the change.</summary>
    public IEnumerable<CtFlush> StaleConnections { get; init; } = [];

    /// <summary>
    /// Whether learned flows are outdated by the change, so that an audit (a comparison with a dump of the bridge) must call
    /// <see cref="IFlowSource.ClaimUnplanned"/>.
    /// </summary>
    public bool NeedsAudit { get; init; }
}

/// <summary>Implemented by an <see cref="IFlowSource"/> that can map the flows that Open vSwitch refused to the affected objects.</summary>
public interface IRefusalSource
{
    /// <summary>The objects that the flows were for; none if the flows are another feature's.</summary>
    IEnumerable<FlowRefusal> AffectedObjects(RefusedPart part, NodeState state);

    /// <summary>Whether an owner's flows filter pods' traffic. After a refusal they are sent first, and each succeeds or fails individually.</summary>
    bool IsFilter(PersistenceId owner) => false;

    /// <summary>The filters of an attachment, as of the last plan. Its ADD fails if one is refused.</summary>
    IEnumerable<FlowKey> FiltersOf(AttachmentId attachment) => [];

    /// <summary>The attachments whose traffic would pass unfiltered without the flows, as of the last plan. They lose their own flows instead.</summary>
    IEnumerable<AttachmentId> UnprotectedAttachments(RefusedPart part) => [];
}
