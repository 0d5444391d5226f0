using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services.Agent;

/// <summary>The flows of Services' frontends. Only those of frontends that have changed are made anew.</summary>
/// <remarks>Not thread-safe; lives on the event loop.</remarks>
/// <param name="causeSet">That of the journal of Services.</param>
/// <param name="nodePorts">Which of the node's addresses have node ports; empty: all.</param>
internal sealed class FrontendPlan(
    BridgeEvent.BridgeConfigured bridge, NetworkParameters network, ulong causeSet, ServiceScope scope, ImmutableArray<Cidr> nodePorts)
{
    /// <summary>The kind of the flows' owners.</summary>
    public const string Kind = "service";

    private readonly ImmutableHashSet<IpAddress> _own = [.. OwnAddresses.Of(bridge)];
    private readonly Dictionary<IpAddress, int> _portsOfClusterIps = [];
    private ServiceState _seen = ServiceState.Empty;

    /// <summary>The plan with the flows of these Services.</summary>
    public Plan Update(Plan plan, ServiceState services)
    {
        if (ReferenceEquals(services, _seen))
            return plan;
        var changed = plan.ToBuilder();
        var all = new PersistenceId(Kind, "0");
        if (!plan.ContainsKey(all))
            changed[all] = Planned([.. ServiceFlows.For(network, causeSet), .. ForHost()]);
        foreach (var change in services.ChangesSince(_seen))
        {
            Count(change.New, 1, changed);
            Count(change.Old, -1, changed);
            if (change.New is { } frontend)
            {
                var owner = OwnerOf(frontend);
                var flows = Planned(ServiceFlows.For(network, frontend, _own, causeSet, scope));
                // Most changes are of endpoints, which concern only groups.
                if (!changed.TryGetValue(owner, out var known) || !known.SequenceEqual(flows))
                    changed[owner] = flows;
            }
            else
            {
                changed.Remove(OwnerOf(change.Old!));
            }
        }
        _seen = services;
        return changed.ToImmutable();
    }

    /// <summary>A ClusterIP refuses its other ports for as long as it has a frontend. With kube-proxy beside the bridge, that decides.</summary>
    private void Count(ServiceFrontend? frontend, int step, Plan.Builder plan)
    {
        if (scope != ServiceScope.All || frontend?.Addresses[0].Address is not { } address || _own.Contains(address))
            return;
        var before = _portsOfClusterIps.GetValueOrDefault(address);
        _portsOfClusterIps[address] = before + step;
        if (before == 0)
        {
            plan[OwnerOf(address)] = Planned([ServiceFlows.ForOtherPorts(network, address, causeSet)]);
        }
        else if (before + step == 0)
        {
            _portsOfClusterIps.Remove(address);
            plan.Remove(OwnerOf(address));
        }
    }

    private ImmutableArray<Flow> ForHost() => scope != ServiceScope.All ? []
        : HostServiceFlows.For(network, _own.Where(a => nodePorts.IsEmpty || nodePorts.Any(block => block.Contains(a))).Order(), causeSet);

    /// <summary>The frontend whose flows an owner has; null if it has those of none.</summary>
    public static ServiceFrontend? FrontendOf(PersistenceId owner, ServiceState services) =>
        owner.Kind == Kind && uint.TryParse(owner.Key, CultureInfo.InvariantCulture, out var id) ? services.Find(id) : null;

    public static PersistenceId OwnerOf(ServiceFrontend frontend) => new(Kind, frontend.Id.ToString(CultureInfo.InvariantCulture));

    private static PersistenceId OwnerOf(IpAddress clusterIp) => new(Kind, clusterIp.ToString());

    private static ImmutableArray<PlannedFlow> Planned(ImmutableArray<Flow> flows) => [.. flows.Select(PlannedFlow.Of)];
}
