using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The present state of a pod's or a node's network, as far as it concerns one peer. Reading it sends no packet.</summary>
/// <param name="Interface">The interface that has the pod's address; null if none has it, and for a node.</param>
/// <param name="Listeners">The sockets for the queried protocol; null if they can't be read.</param>
public sealed record NetworkView(RouteScan Route, string? Interface, bool IsInterfaceUp, ImmutableArray<Listener>? Listeners)
{
    /// <summary>Whether a socket of the other protocol, TCP or UDP, has the queried port.</summary>
    public bool HasPortInOtherProtocol { get; init; }

    /// <summary>Whether datagrams wait unread at the queried port.</summary>
    public bool HasUnreadDatagrams { get; init; }

    /// <summary>The MAC address that all neighbors of a pod on the default network have.</summary>
    public MacAddress? RouterMac { get; init; }

    /// <summary>The packets that its firewall dropped while it was traced.</summary>
    public ImmutableArray<FirewallDrop> Drops { get => field.IsDefault ? [] : field; init; }
}

/// <summary>What the Kubernetes API has now for a Service's selector.</summary>
/// <param name="Pods">A few of the selected pods. If there are none, those with the most similar labels.</param>
public sealed record SelectedPods(ImmutableArray<CurrentPod> Pods, ImmutableArray<CurrentWorkload> Workloads);

/// <param name="Labels">Its values of the selector's keys, as <c>KEY=VALUE,…</c>.</param>
/// <param name="Unschedulable">The scheduler's message, if it has found no node.</param>
public sealed record CurrentPod(PodRecord State, NodeName? Node, bool IsSelected, string Labels, string? Unschedulable);

/// <summary>A Deployment or StatefulSet whose pods the selector would match.</summary>
/// <param name="Failure">Why its pods can't be created, as for a quota or an admission webhook.</param>
public sealed record CurrentWorkload(string Kind, string Name, int Replicas, string? Failure);
