using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Reconcile.FlowPlan;

namespace Fabric.Egress.Agent;

/// <summary>Computes the flows for egress IPs; none while the cluster has no EgressAddress. A path is one such object's IPs and their nodes.</summary>
/// <remarks>Not thread-safe; lives on the event loop.</remarks>
/// <param name="notMasqueraded">Destinations that pods always reach from their own node.</param>
public sealed class EgressPlan(ImmutableArray<Cidr> notMasqueraded) : IFlowSource
{
    /// <summary>The plan groups flows by an owner id. This is the kind of the id that owns one pod's flows.</summary>
    private const string PodKind = "pod-egress";

    private static readonly bool[] s_families = [false, true];

    private readonly HashSet<PersistenceId> _owners = [];
    private readonly Dictionary<AttachmentId, PlannedPod> _pods = [];
    private EgressState _egress = EgressState.Empty;
    private ImmutableSortedDictionary<AttachmentId, PortState>? _ports;
    private ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened>? _tunnels;
    private NetworkParameters? _network;
    private PrefixPlan<bool>? _prefixes;

    public static CauseRule Causes { get; } =
        new(EgressChanged.StreamKind, [EgressPath.OwnerKind, PodKind], (e, _) => e is EgressChanged change ? change.Paths.Select(p => p.Owner) : []);

    public void Start(NodeState state, NetworkParameters network, bool hasMeters)
    {
        (_network, _egress) = (network, EgressState.Empty);
        _prefixes = new(EgressChanged.StreamKind, (peer, isUsed, prefix) => isUsed ? EgressFlows.FromPods(network, peer, prefix) : []);
        _owners.Clear();
        _pods.Clear();
    }

    public Plan Update(Plan plan, NodeState state)
    {
        var egress = state.Egress;
        plan = _prefixes!.Update(plan, state, egress, static (objects, _) => !objects.IsEmpty);
        var isSame = ReferenceEquals(egress, _egress);
        if (isSame && (egress.IsEmpty || ReferenceEquals(state.Ports, _ports) && ReferenceEquals(state.Tunnels, _tunnels)))
            return plan;
        var builder = plan.ToBuilder();
        if (egress.IsEmpty || state.Agent is not { } agent)
        {
            builder.RemoveRange(_owners);
            _owners.Clear();
            _pods.Clear();
        }
        else
        {
            var planned = _owners.Count > 0 && ReferenceEquals(state.Tunnels, _tunnels) ? _egress : EgressState.Empty;
            if (!ReferenceEquals(egress.Paths, planned.Paths) || egress.Services != planned.Services)
                PlanPaths(builder, state, planned, agent.Node);
            PlanPods(builder, state, agent.Node);
        }
        (_egress, _ports, _tunnels) = (egress, state.Ports, state.Tunnels);
        return builder.ToImmutable();
    }

    public ImmutableArray<Flow> ClaimUnplanned(List<Flow> flows, List<GroupDescription> unplanned, NodeState state)
    {
        flows.RemoveAll(EgressRedirects.IsLearned);
        return [];
    }

    /// <param name="planned">The paths whose flows are still right if they have not changed.</param>
    private void PlanPaths(Plan.Builder plan, NodeState state, EgressState planned, NodeName self)
    {
        var (bridge, network) = (state.Bridge.Configured!, _network!);
        var peers = state.Tunnels.Values.Where(t => t.Key is null).ToDictionary(t => t.Peer, t => new Peer
        {
            Vteps = t.Vteps, PodCidrs = t.PodCidrs, OwnerId = OwnerIdOf(Tunnel.Id(t.Peer)),
        });
        var exempt = (bridge.ServiceCidrs ?? []).Concat(notMasqueraded).Concat(
            LocalNodeAddresses.Of(bridge).Concat(state.Tunnels.Values.SelectMany(t => t.Vteps.Concat(t.Addresses ?? []))).Concat(state.Egress.Services)
                .Select(a => new Cidr(a, a.Width)));
        Put(plan, EgressChanged.Stream(self),
            [.. EgressFlows.SharedFlows(network, exempt, OwnerIdOf(EgressChanged.Stream(self))),
                .. peers.Values.SelectMany(p => EgressFlows.ForPeer(network, p))]);
        // A recreated object has another number, but the same owner.
        var gone = (planned.IsEmpty ? _owners.Where(o => o.Kind == EgressPath.OwnerKind)
            : planned.Paths.Values.Where(p => state.Egress.Paths.GetValueOrDefault(p.Number)?.Name != p.Name).Select(p => p.Owner)).ToHashSet();
        foreach (var path in state.Egress.Paths.Values)
        {
            if (gone.Count > 0 && gone.Remove(path.Owner) || !ReferenceEquals(path, planned.Paths.GetValueOrDefault(path.Number)))
                Put(plan, path.Owner, [.. s_families.Where(v6 => bridge.PodCidrs.Any(b => b.IsV6 == v6)).Select(v6 => EgressIpFlow(path, v6))]);
        }
        plan.RemoveRange(gone);
        _owners.ExceptWith(gone);

        Flow EgressIpFlow(EgressPath path, bool v6) => path.EgressIpOf(v6)?.Node is { } owner && owner == self
            ? EgressFlows.ForLocalIp(network, path.Number, v6, OwnerIdOf(path.Owner))
            : EgressFlows.ForRemoteIp(
                network, path.Number, v6, path.EgressIpOf(v6)?.Node is { } node ? peers.GetValueOrDefault(node) : null, OwnerIdOf(path.Owner));
    }

    private void PlanPods(Plan.Builder plan, NodeState state, NodeName self)
    {
        foreach (var (attachment, port) in state.Ports)
        {
            if (port is not { IsDesired: true, Request: { Virtual: null, UserBridge: null, Pod: { } pod } request })
                continue;
            var podEgress = state.Egress.FindPod(pod);
            var path = podEgress?.Number is { } number ? state.Egress.Paths.GetValueOrDefault(number) : null;
            if (_pods.GetValueOrDefault(attachment) is { } before && ReferenceEquals(before.Request, request)
                && (before.Egress, before.PathOwner) == (podEgress, path?.Owner))
                continue;
            _pods[attachment] = new PlannedPod(request, podEgress, path?.Owner);
            var endpoint = new PodEndpoint { Port = port.OfPort!.Value, Mac = request.Mac, Addresses = [.. port.Addresses.Select(a => a.Address)] };
            Put(plan, OwnerOf(attachment), podEgress is { Number: null } ? []
                : [.. EgressFlows.ForPod(_network!, endpoint, path?.Number, OwnerIdOf(path?.Owner ?? EgressChanged.Stream(self)))]);
        }
        foreach (var gone in _pods.Keys.Where(a => !(state.Ports.TryGetValue(a, out var port) && port.IsDesired)).ToList())
        {
            _pods.Remove(gone);
            _owners.Remove(OwnerOf(gone));
            plan.Remove(OwnerOf(gone));
        }
    }

    private void Put(Plan.Builder plan, PersistenceId owner, ImmutableArray<Flow> flows)
    {
        _owners.Add(owner);
        ImmutableArray<PlannedFlow> planned = [.. flows.Select(PlannedFlow.Of)];
        if (!plan.TryGetValue(owner, out var existing) || !existing.SequenceEqual(planned))
            plan[owner] = planned;
    }

    private static PersistenceId OwnerOf(AttachmentId attachment) => new(PodKind, attachment.ToString());

    /// <param name="Egress">Null: it is not known whether an EgressAddress selects the pod.</param>
    /// <param name="PathOwner">The flow owner of the pod's EgressAddress.</param>
    private sealed record PlannedPod(PortEvent.AttachmentRequested Request, PodEgress? Egress, PersistenceId? PathOwner);
}
