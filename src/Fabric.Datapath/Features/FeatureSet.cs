using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Egress;
using Fabric.Datapath.Encryption;
using Fabric.Datapath.Policies;
using Fabric.Datapath.Reconcile;
using Fabric.Datapath.Routing;
using Fabric.Datapath.Services;
using Fabric.Datapath.Traffic;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Features;

/// <summary>The features of the datapath, with their options.</summary>
/// <remarks>Every agent has all of them. A feature does what the node's state says, so it also removes what an agent with other options has left.</remarks>
public sealed record FeatureSet
{
    public static ImmutableArray<CauseRule> Causes { get; } =
    [
        ServiceFlowSource.Causes,
        EgressPlan.Causes,
        RoutingPlan.Causes,
        PlaintextFlows.Causes,
        PolicyFlowSource.Causes,
    ];

    public ImmutableArray<Cidr> ServiceCidrs { get; init; } = [];

    public ImmutableArray<Cidr> NodePortCidrs { get; init; } = [];

    public bool HasLocalhostNodePorts { get; init; }

    public ImmutableArray<Cidr> NotMasqueraded { get; init; } = [];

    public int MinConntrackEntries { get; init; }

    public bool LogsDrops { get; init; }

    public bool RecordsTraffic { get; init; }

    public bool WantsStrictEncryption { get; init; }

    public FlowPlan NewFlowPlan() => new(
        [
            new ServiceFlowSource(NodePortCidrs),
            new EgressPlan(NotMasqueraded),
            new RoutingPlan(),
            new PlaintextFlows(WantsStrictEncryption),
            new PolicyFlowSource(RecordsTraffic ? DropCopies.All : LogsDrops ? DropCopies.Logged : DropCopies.None),
        ]);

    public ImmutableArray<HostFeature> NewHostFeatures() =>
    [
        ServiceHostSetup.Feature(ServiceCidrs, NodePortCidrs, HasLocalhostNodePorts, MinConntrackEntries),
        EgressHostSetup.Of,
        RoutingHostSetup.Feature(),
        _ => new TrafficHostSetup(RecordsTraffic),
    ];

    /// <summary>Removes what features keep on the host beside the gateway device and the nftables table.</summary>
    /// <returns>A sentence for each change.</returns>
    public static IEnumerable<string> Uninstall(RouteNetlink host) =>
    [
        .. EgressRoutes.Reconcile(host, []),
        .. DirectRoutes.Remove(host),
        .. WireGuardRoutes.Remove(host),
    ];
}
