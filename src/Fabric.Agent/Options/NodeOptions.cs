using System.Collections.Immutable;
using System.Net;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Options;

/// <summary>The agent's options, checked.</summary>
public sealed record NodeOptions
{
    /// <summary>The default TCP port for remoting.</summary>
    public const int RemotingPort = 9442;

    private ImmutableDictionary<Type, object> FeatureOptions { get; init; } = ImmutableDictionary<Type, object>.Empty;

    public required NodeName NodeName { get; init; }

    public required string StateDir { get; init; }

    /// <summary>How much history the journal keeps.</summary>
    public Retention JournalRetention { get; init; } = Retention.Default;

    public required ClusterStoreUri ClusterStore { get; init; }

    public required string ClusterName { get; init; }

    public required ImmutableArray<Cidr> ClusterCidrs { get; init; }

    /// <summary><see cref="PodCidr.SourceFabric"/> or <see cref="PodCidr.SourceKubernetes"/>.</summary>
    public required string PodCidrSource { get; init; }

    public required int NodePrefixLength { get; init; }

    public required int NodePrefixLengthV6 { get; init; }

    /// <summary>Empty if the addresses are determined at start.</summary>
    public required ImmutableArray<IpAddress> UnderlayAddresses { get; init; }

    public required OverlayKind Overlay { get; init; }

    /// <summary>The tunnels' UDP port; 0 for GRE, which has none.</summary>
    public required int OverlayPort { get; init; }

    /// <summary>The disruptive changes that the operator intends, each as NAME=VALUE (<see cref="OptionReview"/>).</summary>
    public ImmutableHashSet<string> ConfirmedChanges { get; init; } = [];

    public required ImmutableArray<Cidr> ServiceCidrs { get; init; }

    public required ImmutableArray<Cidr> NoMasqueradeCidrs { get; init; }

    /// <summary>Where the Kubernetes API is; null without Kubernetes.</summary>
    public required KubernetesTarget? Kubernetes { get; init; }

    /// <summary>The key of the taint to remove; null removes none.</summary>
    public required string? StartupTaint { get; init; }

    /// <summary>The namespaces whose pods may choose their MAC, or an address of the pod CIDR, on the default network; <c>*</c> is all.</summary>
    public ImmutableArray<string> StaticAddressNamespaces { get; init; } = [];

    /// <summary>Whether the node is not ready while other programs' routes cut its pods off.</summary>
    public bool RouteConflictsBlock { get; init; } = true;

    /// <summary>The clients whose Service connections the node's flows translate. A feature that replaces kube-proxy sets it.</summary>
    public ServiceScope Services { get; init; }

    /// <summary>ADDRESS:PORT of each sFlow collector.</summary>
    public ImmutableArray<string> SFlowTargets { get; init; } = [];

    public required Vni Vni { get; init; }

    /// <summary>Null: the underlay's MTU minus the encapsulation overhead.</summary>
    public required int? MtuBytes { get; init; }

    public required InterfaceName Bridge { get; init; }

    public required string OvsDb { get; init; }

    public required string OvsRunDir { get; init; }

    public required string DatapathType { get; init; }

    public required string SysctlDir { get; init; }

    public required string CniSocket { get; init; }

    public required string AdminSocket { get; init; }

    /// <summary>What to install on the host for the container runtime; null installs nothing.</summary>
    public required CniInstallation? Installation { get; init; }

    public required IPEndPoint? MetricsAddress { get; init; }

    public required IPEndPoint? HealthAddress { get; init; }

    /// <summary>Whether this agent joins the agents' Akka cluster.</summary>
    public required bool UsesRemoting { get; init; }

    /// <summary>Null: <see cref="RemotingPort"/> of the underlay address.</summary>
    public required IPEndPoint? RemotingAddress { get; init; }

    /// <summary>The maximum number of Akka cluster members. Other agents are cluster clients.</summary>
    public required int MemberSlots { get; init; }

    public required TimeSpan LeaseDuration { get; init; }

    /// <summary>Null if a node is never removed just for being unreachable.</summary>
    public required TimeSpan? RemovalAfter { get; init; }

    /// <summary>How long all nodes must have run a new release before its upgrade is finalized; null if only an operator finalizes it.</summary>
    public required TimeSpan? FinalizeAfter { get; init; }

    /// <summary>How long a released pod CIDR, virtual network block or virtual IP stays unused.</summary>
    public required TimeSpan Quarantine { get; init; }

    public required bool RepairsDrift { get; init; }

    /// <summary>How often the bridge's flows are read and compared even if nothing has happened.</summary>
    public required TimeSpan AuditInterval { get; init; }

    /// <summary>Whether the paths to peers are monitored with BFD.</summary>
    public required bool UsesBfd { get; init; }

    public required LogLevel LogLevel { get; init; }

    public bool LogsJson { get; init; }

    /// <summary>Whether the node tries to reach peers without encapsulation. It does not while a feature encapsulates the tunnel traffic.</summary>
    public bool RoutesDirectly { get => field && OuterEncapsulation is null; init; }

    /// <summary>Whether some nodes run another network plugin. A feature that reaches them sets it.</summary>
    public bool HasForeignPeers { get; init; }

    /// <summary>Whether the nodes with another network plugin drop tunnel packets over IPv6 that have no UDP checksum.</summary>
    public bool NeedsTunnelChecksums { get; init; }

    /// <summary>The additional encapsulation around the overlay's packets; null if there is none.</summary>
    public IEncapsulation? OuterEncapsulation => FeatureOptions.Values.OfType<IEncapsulation>().SingleOrDefault(outer => outer.IsOn);

    /// <summary>A feature's options.</summary>
    public T Get<T>()
        where T : class => (T)FeatureOptions[typeof(T)];

    /// <summary>These options, with a feature's added or replaced.</summary>
    public NodeOptions With<T>(T feature)
        where T : class => this with { FeatureOptions = FeatureOptions.SetItem(typeof(T), feature) };
}
