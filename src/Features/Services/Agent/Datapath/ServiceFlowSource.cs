using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services.Agent;

/// <summary>The flows of Services, and the groups that choose their endpoints.</summary>
/// <param name="nodePortCidrs">The node addresses on which node ports are open, if the bridge serves them; empty: all.</param>
public sealed class ServiceFlowSource(ImmutableArray<Cidr> nodePortCidrs) : IFlowSource, IRefusalSource
{
    private readonly AffinityTimeouts _affinityTimeouts = new();
    private FrontendPlan? _frontends;
    private PeerPlan? _peers;
    private ServiceScope _scope;

    /// <summary>No event in the node's journal causes Service flows, because Services have a separate journal.</summary>
    public static CauseRule Causes { get; } = new(null, [FrontendPlan.Kind], (_, _) => []);

    public IEnumerable<int> ConntrackZones => _frontends is null ? [] : [ServiceLayout.ServiceZone, ServiceLayout.MasqueradeZone];

    public void Start(NodeState state, NetworkParameters network, bool hasMeters)
    {
        _scope = state.Services.Scope;
        (_frontends, _peers) = (null, null);
        if (_scope == ServiceScope.Off)
            return;
        var (bridge, ownerId) = (state.Bridge.Configured!, state.Agent is { } agent ? FlowPlan.OwnerIdOf(ServiceEvents.Stream(agent.Node)) : 0);
        _frontends = new FrontendPlan(bridge, network, ownerId, _scope);
        // Beside kube-proxy the option says nothing about the open addresses, and pods must not get past the bridge at any of them.
        _peers = new PeerPlan(bridge, network, ownerId, _scope, _scope == ServiceScope.All ? nodePortCidrs : []);
    }

    public Plan Update(Plan plan, NodeState state) => _frontends is null ? plan : _peers!.Update(_frontends.Update(plan, state.Services), state);

    public bool IsOutdated(NodeState state) => state.Services.Scope != _scope;

    public IEnumerable<Flow> ForPod(NetworkParameters network, PodEndpoint pod) =>
        _frontends is null ? [] : ServiceFlows.ForPod(network, pod);

    public IEnumerable<GroupUpdate> DiffGroups(NodeState before, NodeState after)
    {
        var scope = after.Services.Scope;
        var frontends = ServedServices(after).ChangesSince(ServedServices(before)).Select(change =>
            new GroupUpdate(FrontendPlan.OwnerOf(change.New ?? change.Old!), GroupsOf(change.Old), GroupsOf(change.New))
            {
                StaleConnections = ServiceConnections.StaleAfter(change, scope),
                // An audit rereads Open vSwitch's flows, and gives the learned flows their new timeout.
                NeedsAudit = change is { Old.AffinitySeconds: > 0 and var old, New.AffinitySeconds: > 0 and var seconds } && old != seconds,
            });
        var stale = scope == ServiceScope.Off ? [] : ServiceConnections.StaleHostPorts(before, after).ToList();
        return stale.Count == 0 ? frontends : frontends.Append(new GroupUpdate(PeerPlan.LocalOwner, [], []) { StaleConnections = stale });

        IEnumerable<GroupDescription> GroupsOf(ServiceFrontend? frontend) => frontend is null ? [] : FrontendGroups.For(frontend, scope);
    }

    // The flows of session affinity are not drift: Open vSwitch itself adds and removes them.
    public ImmutableArray<Flow> ClaimUnplanned(List<Flow> flows, List<GroupDescription> unplanned, NodeState state)
    {
        var toAdd = _affinityTimeouts.Reconcile([.. flows.Where(ServiceGroups.IsLearned)], ServedServices(state));
        flows.RemoveAll(ServiceGroups.IsLearned);
        unplanned.RemoveAll(ServiceGroups.IsServiceGroup);
        return toAdd;
    }

    public IEnumerable<FlowRefusal> AffectedObjects(RefusedPart part, NodeState state) =>
        FrontendPlan.FrontendOf(part.Owner, state.Services) is { } frontend ? [new FlowRefusal("Service", frontend.Namespace, frontend.Name, part.Reason)] : [];

    private static ServiceState ServedServices(NodeState state) => state.Services.Scope == ServiceScope.Off ? ServiceState.Empty : state.Services;
}
