using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services.Agent;

/// <summary>The flows of Service frontends (one port of a Service in one IP family). Only the flows of changed frontends are rebuilt.</summary>
/// <remarks>Not thread-safe; lives on the event loop.</remarks>
/// <param name="ownerId">The id in the flows' cookies that links them to the Services journal.</param>
internal sealed class FrontendPlan(BridgeEvent.BridgeConfigured bridge, NetworkParameters network, ulong ownerId, ServiceScope scope)
{
    /// <summary>The kind of the flows' owners.</summary>
    public const string Kind = "service";

    private readonly ImmutableHashSet<IpAddress> _hostAddresses = [.. LocalNodeAddresses.Of(bridge)];
    private readonly Dictionary<IpAddress, int> _portCounts = [];
    private ServiceState _lastState = ServiceState.Empty;

    /// <summary>Returns the plan (the desired flows, by owner) with the flows of these Services.</summary>
    public Plan Update(Plan plan, ServiceState services)
    {
        if (ReferenceEquals(services, _lastState))
            return plan;
        var changed = plan.ToBuilder();
        var sharedOwner = new PersistenceId(Kind, "0");
        if (!plan.ContainsKey(sharedOwner))
            changed[sharedOwner] = ToPlannedFlows([.. ServiceFlows.For(network, ownerId), .. HostFlows()]);
        foreach (var change in services.ChangesSince(_lastState))
        {
            UpdatePortCount(change.New, 1, changed);
            UpdatePortCount(change.Old, -1, changed);
            if (change.New is { } frontend)
            {
                var owner = OwnerOf(frontend);
                var flows = ToPlannedFlows(ServiceFlows.For(network, frontend, _hostAddresses, ownerId, scope));
                // Most changes are endpoint changes, which affect only groups.
                if (!changed.TryGetValue(owner, out var existing) || !existing.SequenceEqual(flows))
                    changed[owner] = flows;
            }
            else
            {
                changed.Remove(OwnerOf(change.Old!));
            }
        }
        _lastState = services;
        return changed.ToImmutable();
    }

    /// <summary>Counts a ClusterIP's frontends. While it has any, a flow rejects its other ports, unless kube-proxy also runs and does that.</summary>
    private void UpdatePortCount(ServiceFrontend? frontend, int delta, Plan.Builder plan)
    {
        if (scope != ServiceScope.All || frontend?.Addresses[0].Address is not { } address || _hostAddresses.Contains(address))
            return;
        var before = _portCounts.GetValueOrDefault(address);
        _portCounts[address] = before + delta;
        if (before == 0)
        {
            plan[OwnerOf(address)] = ToPlannedFlows([ServiceFlows.RejectUnknownPorts(network, address, ownerId)]);
        }
        else if (before + delta == 0)
        {
            _portCounts.Remove(address);
            plan.Remove(OwnerOf(address));
        }
    }

    private ImmutableArray<Flow> HostFlows() => scope == ServiceScope.All ? HostServiceFlows.For(network, ownerId) : [];

    /// <summary>The frontend that a flow owner stands for; null if it stands for none.</summary>
    public static ServiceFrontend? FrontendOf(PersistenceId owner, ServiceState services) =>
        owner.Kind == Kind && uint.TryParse(owner.Key, CultureInfo.InvariantCulture, out var id) ? services.Find(id) : null;

    public static PersistenceId OwnerOf(ServiceFrontend frontend) => new(Kind, frontend.Id.ToString(CultureInfo.InvariantCulture));

    private static PersistenceId OwnerOf(IpAddress clusterIp) => new(Kind, clusterIp.ToString());

    private static ImmutableArray<PlannedFlow> ToPlannedFlows(ImmutableArray<Flow> flows) => [.. flows.Select(PlannedFlow.Of)];
}
