using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;
using Fabric.TestSetup;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.Simulation;

/// <summary>What sets one machine apart from the others.</summary>
internal sealed record MachineSpec
{
    public string Name { get; init; } = "node-a";

    public string Vtep { get; init; } = "172.30.0.1";

    /// <summary>Where it meets other machines.</summary>
    public MachineNetwork Network { get; init; } = new();

    /// <summary>The machine's blocks where there is no cluster to assign them.</summary>
    public ImmutableArray<Cidr> PodCidrs { get; init; } = [];

    /// <summary>The cluster store as a process of this machine reaches it; null for a machine that is alone.</summary>
    public Func<SimulatedProcess, IClusterStore>? Store { get; init; }

    /// <summary>Registers the Kubernetes API as a process of this machine reaches it; null outside Kubernetes.</summary>
    public Action<SimulatedProcess, IServiceCollection>? Kubernetes { get; init; }

    /// <summary>How much faster than the world's its clocks go; 0.001 gains a millisecond each second.</summary>
    public double Drift { get; init; }

    public int SnapshotEvery { get; init; } = HostOptions.DefaultSnapshotEvery;

    public NodeOptions Options { get; init; } = new NodeOptions
    {
        NodeName = new NodeName("node-a"),
        StateDir = "/state",
        ClusterStore = new ClusterStoreUri.Sqlite("/cluster.db"),
        ClusterName = "fabric",
        ClusterCidrs = [Cidr.Parse("10.244.0.0/16"), Cidr.Parse("2001:db8::/48")],
        NodePrefixLength = 29,
        NodePrefixLengthV6 = 64,
        UnderlayAddresses = [],
        Overlay = OverlayKind.Vxlan,
        OverlayPort = 4789,
        ServiceCidrs = [],
        NoMasqueradeCidrs = [],
        Vni = new Vni(7000),
        MtuBytes = null,
        Bridge = new InterfaceName("br-fabric"),
        OvsDb = "unix:/db.sock",
        OvsRunDir = "/run",
        DatapathType = "system",
        SysctlDir = "/proc/sys",
        CniSocket = "/cni.sock",
        AdminSocket = "/admin.sock",
        MetricsAddress = null,
        HealthAddress = null,
        UsesRemoting = false,
        RemotingAddress = null,
        MemberSlots = 100,
        LeaseDuration = TimeSpan.FromSeconds(10),
        RemovalAfter = null,
        FinalizeAfter = null,
        Quarantine = TimeSpan.FromMinutes(10),
        UsesBfd = true,
        RepairsDrift = true,
        AuditInterval = TimeSpan.FromSeconds(30),
        Kubernetes = null,
        PodCidrSource = PodCidr.SourceFabric,
        StartupTaint = null,
        Installation = null,
        LogLevel = LogLevel.Information,
    }.WithFeatures();
}
