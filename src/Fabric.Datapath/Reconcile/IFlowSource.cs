using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>A feature's flows, groups and meters. They are values that follow from the state; <see cref="Reconciler"/> compares and sends them.</summary>
/// <remarks>Lives on the event loop. Only <see cref="Start"/> and <see cref="Update"/> are required.</remarks>
public interface IFlowSource
{
    /// <summary>Begins a plan that has none of the feature's flows: the first one, and one after each change of the bridge's parameters.</summary>
    /// <param name="state">Its bridge is configured.</param>
    /// <param name="network">The default network.</param>
    void Start(NodeState state, NetworkParameters network, bool hasMeters);

    /// <summary>Brings the feature's flows in a plan to a state. Unchanged owners keep their arrays, and an unchanged plan its identity.</summary>
    Plan Update(Plan plan, NodeState state);

    /// <summary>Whether the plan must start again, because something has changed that <see cref="Start"/> has read.</summary>
    bool IsOutdated(NodeState state) => false;

    /// <summary>Flows without which a pod on the default network does not work. They belong to the pod's port, so its ADD waits for them.</summary>
    IEnumerable<Flow> ForPod(NetworkParameters network, PodEndpoint pod) => [];

    /// <summary>The meters. If Open vSwitch refuses one, the plan starts again without meters.</summary>
    IEnumerable<Meter> MetersOf(NodeState state) => [];

    /// <summary>The owners whose groups may differ between two states. Since <see cref="NodeState.Initial"/>, these are all groups.</summary>
    IEnumerable<GroupUpdate> GroupsSince(NodeState before, NodeState now) => [];

    /// <summary>Removes from a dump of the bridge what is in no plan and yet no drift: flows that the feature's flows learn, and its outdated groups.</summary>
    /// <returns>Learned flows to write again.</returns>
    ImmutableArray<Flow> Claim(List<Flow> flows, List<GroupDescription> unplanned, NodeState state) => [];

    /// <summary>Further conntrack zones with connections of pods on the default network. They are flushed when a pod is detached.</summary>
    IEnumerable<int> ConntrackZones => [];
}

/// <summary>The groups of one owner of flows in two states. They are sent in one bundle with its flows, and enumerated only when needed.</summary>
public sealed record GroupUpdate(PersistenceId Owner, IEnumerable<GroupDescription> Before, IEnumerable<GroupDescription> After)
{
    /// <summary>The connections to flush once the bridge has the change.</summary>
    public IEnumerable<CtFlush> Stale { get; init; } = [];

    /// <summary>Whether learned flows are outdated by the change, so that <see cref="IFlowSource.Claim"/> is due.</summary>
    public bool NeedsAudit { get; init; }
}

/// <summary>Implemented by an <see cref="IFlowSource"/> that can name the objects which a refusal of Open vSwitch affects.</summary>
public interface IRefusalSource
{
    /// <summary>The objects that the flows were for; none if the flows are another feature's.</summary>
    IEnumerable<FlowRefusal> ObjectsOf(RefusedPart part, NodeState state);

    /// <summary>Whether an owner's flows filter pods' traffic. After a refusal they are sent first, and each of them counts by itself.</summary>
    bool IsFilter(PersistenceId owner) => false;

    /// <summary>The filters of an attachment, as of the last plan. Its ADD fails if one is refused.</summary>
    IEnumerable<FlowKey> FiltersOf(AttachmentId attachment) => [];

    /// <summary>The attachments whose traffic would pass unfiltered without the flows, as of the last plan. They lose their own flows instead.</summary>
    IEnumerable<AttachmentId> UnprotectedBy(RefusedPart part) => [];
}
