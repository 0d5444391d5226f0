using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Options;

/// <summary>The parameters that depend only on the options and this host, and are known before the cluster is contacted.</summary>
public sealed record NodeParameters(
    NodeOptions Options, string NodeUid, ImmutableArray<IpAddress> Vteps, int MtuBytes, string BootId, string Version)
{
    /// <summary>Increment it when a code change yields other flows for the same node state, so that the journal shows which code programmed them.</summary>
    public const int PipelineVersion = 3;

    public static InterfaceName TunnelPort { get; } = new("fabric-tunnel");

    /// <summary>The number of events after which an entity's stream in the node's journal gets a snapshot.</summary>
    public int SnapshotEvery { get; init; } = HostOptions.DefaultSnapshotEvery;

    /// <inheritdoc cref="BridgeEvent.BridgeConfigured.SetsTunnelSource"/>
    public bool SetsTunnelSource { get; init; }

    /// <summary>The event catalog, snapshot interval and retention of the cluster's streams.</summary>
    public ClusterStreamSettings Streams { get; init; } = ClusterStreamSettings.Default;

    /// <summary>The name of the default pod network, which is named after the cluster.</summary>
    public string Network => Options.ClusterName;

    public PodMtu Mtu => new(Options, Vteps);

    /// <summary>The bridge's configuration for these pod CIDRs.</summary>
    /// <param name="clusterCidrs">The CIDRs of all pods, as recorded by the cluster.</param>
    public BridgeEvent.BridgeConfigured BridgeFor(ImmutableArray<Cidr> podCidrs, ImmutableArray<Cidr> clusterCidrs) => new(
        Options.Bridge.Value,
        Options.DatapathType,
        PipelineVersion,
        GatewayLayout.Device,
        GatewayMac,
        new OfPort(2),
        TunnelPort,
        new OfPort(1),
        Options.Overlay,
        Options.OverlayPort,
        Options.Vni,
        MtuBytes,
        NodeNetworks.DefaultZone,
        clusterCidrs,
        podCidrs,
        Vteps,
        Options.ServiceCidrs.IsEmpty ? null : Options.ServiceCidrs)
    {
        SetsTunnelSource = SetsTunnelSource, HasTunnelChecksums = Options.NeedsTunnelChecksums && Vteps.Any(v => v.IsV6),
    };

    /// <summary>Derived from the node's uid, so it is the same after every restart.</summary>
    public MacAddress GatewayMac => MacAddress.LocallyAdministered(
        BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes($"gateway of {NodeUid}"))) & 0xFFFF_FFFF_FFFFUL);

    /// <summary>The pools that a pod on the default network gets its addresses from.</summary>
    public ImmutableArray<PersistenceId> PoolsFor(ImmutableArray<Cidr> podCidrs) =>
        [.. podCidrs.OrderBy(c => c.IsV6).Select(c => AddressPool.Id(Network, c.IsV6))];
}
