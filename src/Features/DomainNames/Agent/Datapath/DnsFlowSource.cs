using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.DomainNames.Agent;

/// <summary>
/// Plans <see cref="DnsFlows"/> for the watched pods: those whose DNS answers the agent reads. <see cref="AnswerLearner"/> manages the flows for resolved
/// addresses.
/// </summary>
/// <param name="recordsFailures">Whether to plan <see cref="LookupCopyFlows"/> too. Without meters there are none.</param>
internal sealed class DnsFlowSource(bool recordsAll, bool recordsFailures) : IFlowSource
{
    /// <summary>The flow owner's kind. It sorts after that of ports, so the description of a flow change names a new pod first.</summary>
    private const string OwnerKind = "resolver";

    private static readonly PersistenceId s_bridgeOwner = new(OwnerKind, "bridge"), s_copyOwner = new(OwnerKind, "copies");

    private readonly Dictionary<AttachmentId, WatchedPod> _planned = [];
    private (NodeState State, ImmutableArray<WatchedPod> Pods) _watched = (NodeState.Initial, []);
    private ImmutableArray<WatchedPod> _plannedPods = [];
    private ImmutableArray<PlannedFlow> _bridgeFlows = [], _copyFlows = [];
    private (object? Ports, Meter[] Meters) _copyMeters = (null, []);
    private NetworkParameters? _network;
    private bool _hasMeters;
    private bool _hasDomains;

    /// <summary>Raised with the number of flows for resolved addresses whenever the reconciler has read the bridge.</summary>
    public event Action<int>? FlowsDumped;

    public void Start(NodeState state, NetworkParameters network, bool hasMeters)
    {
        (_network, _hasMeters, _plannedPods, _bridgeFlows) = (network, hasMeters, [], [.. DnsFlows.ForBridge(network).Select(PlannedFlow.Of)]);
        _copyFlows = recordsFailures && hasMeters ? [.. LookupCopyFlows.ForBridge(network).Select(PlannedFlow.Of)] : [];
        _planned.Clear();
    }

    public Plan Update(Plan plan, NodeState state)
    {
        if (!_copyFlows.IsEmpty && !plan.ContainsKey(s_copyOwner))
            plan = plan.Add(s_copyOwner, _copyFlows);
        var pods = GetWatchedPods(state);
        if (pods == _plannedPods)
            return plan;

        _plannedPods = pods;
        foreach (var removed in _planned.Keys.Except(pods.Select(pod => pod.Attachment)).ToArray())
        {
            _planned.Remove(removed);
            plan = plan.Remove(OwnerOf(removed));
        }

        foreach (var pod in pods.Where(p =>
            _planned.GetValueOrDefault(p.Attachment) is not { } old || (old.Port, old.HoldsAnswers) != (p.Port, p.HoldsAnswers)))
        {
            _planned[pod.Attachment] = pod;
            plan = plan.SetItem(OwnerOf(pod.Attachment), [.. DnsFlows.ForPod(_network!, pod, _hasMeters).Select(PlannedFlow.Of)]);
        }

        return pods.IsEmpty || _bridgeFlows.IsEmpty ? plan.Remove(s_bridgeOwner) : plan.SetItem(s_bridgeOwner, _bridgeFlows);
    }

    public IEnumerable<Flow> ForPod(NetworkParameters network, PodEndpoint pod) =>
        _copyFlows.IsEmpty ? [] : [LookupCopyFlows.ForPod(pod.Port.Value, pod.OwnerId)];

    public IEnumerable<Meter> MetersOf(NodeState state)
    {
        var copyMeters = recordsFailures ? GetCopyMeters(state) : [];
        return GetWatchedPods(state) is { IsEmpty: false } pods ? copyMeters.Concat(pods.SelectMany(DnsFlows.MetersOf)) : copyMeters;
    }

    public ImmutableArray<Flow> ClaimUnplanned(List<Flow> flows, List<GroupDescription> unplanned, NodeState state)
    {
        flows.RemoveAll(DnsFlows.IsTemporary);
        var addressFlowCount = flows.RemoveAll(flow => flow.Cookie == DnsLayout.Cookie);
        FlowsDumped?.Invoke(addressFlowCount);
        return [];
    }

    private static PersistenceId OwnerOf(AttachmentId attachment) => new(OwnerKind, $"{attachment}");

    private Meter[] GetCopyMeters(NodeState state)
    {
        if (!ReferenceEquals(state.Ports, _copyMeters.Ports))
        {
            var ports = state.Ports.Values.Where(port => port is { IsDesired: true, OfPort: not null, Request.Virtual: null });
            _copyMeters = (state.Ports, [.. ports.Select(port => LookupCopyFlows.MeterOf(port.OfPort!.Value.Value))]);
        }
        return _copyMeters.Meters;
    }

    private ImmutableArray<WatchedPod> GetWatchedPods(NodeState state)
    {
        // Without domain rules no pod is watched, so port changes need no recomputation.
        var isIdle = !recordsAll && ReferenceEquals(state.Policies.Rules, _watched.State.Policies.Rules) && !_hasDomains;
        if (!isIdle && !WatchedPod.HaveSameInputs(state, _watched.State))
            (_watched, _hasDomains) = ((state, [.. WatchedPod.ListAll(state, recordsAll)]), state.Policies.HasDomains);
        return _watched.Pods;
    }
}
