using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.WhatIf.Agent;

/// <summary>A pod that exists, has existed, or would be created.</summary>
/// <param name="Workload"><c>namespace/name</c> of its workload, or its own.</param>
/// <param name="Node">Null if it is not known.</param>
/// <param name="Variant">Equal for pods that no policy and no Service tells apart.</param>
internal sealed record Pod(PodInfo Info, string Workload, string? Node, string Variant)
{
    /// <summary>Null if no known object controls it.</summary>
    public ObjectId? Owner { get; init; }

    /// <summary>The kind of its controller; null if it has none, or that is not known.</summary>
    public string? ControllerKind { get; init; }

    /// <summary>All declared container ports. Those without a name have an empty one.</summary>
    public ImmutableArray<NamedPort> Ports { get; init; } = [];

    public ImmutableArray<int> HostPorts { get; init; } = [];

    /// <summary>Only Fabric's.</summary>
    public ImmutableSortedDictionary<string, string>? Annotations { get; init; }

    public PodOrigin Origin { get; init; }

    public bool IsReady { get; init; } = true;

    /// <summary>Since when it has had its addresses, at most.</summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>Whether it would get its addresses from another pool or range than its predecessor. They are examples then.</summary>
    public bool HasMoved { get; init; }

    public string Namespace => Info.Namespace;

    public ImmutableSortedDictionary<string, string> Labels => Info.Labels;

    public IpAddress? AddressOf(bool isV6) => Info.Addresses.Where(address => address.IsV6 == isV6).Select(address => (IpAddress?)address).FirstOrDefault();

    public bool Declares(byte protocol, ushort port) => Ports.Any(declared => declared.Port.Contains(protocol, port));
}

internal enum PodOrigin
{
    Live,

    /// <summary>It is terminating or deleted.</summary>
    Gone,

    /// <summary>It stands for a workload that has no pod now, such as a CronJob.</summary>
    Dormant,

    /// <summary>The change would create it.</summary>
    New,

    /// <summary>Only its address is known.</summary>
    Unknown,
}
