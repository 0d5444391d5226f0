using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>A recorded request, with today's pods and Service at its ends.</summary>
/// <param name="Node">The node that has recorded it. For a Service, that is where it was translated.</param>
/// <param name="Frontend">Null unless the client asked for a Service that exists.</param>
internal sealed record Request(RecordedRequest Recorded, NodeName Node, RecordedEnd Client, RecordedEnd Server, Frontend? Frontend)
{
    public TrafficFlow Flow => Recorded.Flow;

    public bool IsV6 => Flow.Target.Address.IsV6;

    public ImmutableArray<string> Domains => Recorded.Domains ?? [];

    /// <summary>Returns the domain names of the client's other targets, such as an external endpoint that it also connects to directly.</summary>
    public Func<ConnectionTuple, IEnumerable<string>> OtherNames { get; init; } = _ => [];

    /// <summary>Whether the client's DNS answers are known to have been recorded, so that a target without a name had none.</summary>
    public bool WasDnsRecorded { get; init; }

    /// <summary>Whether it is a DNS lookup that the client needs, although none was recorded.</summary>
    public bool IsAssumed { get; init; }

    /// <summary>What the client asked for: <c>tcp/5432</c>.</summary>
    public string Port => new ConnectionTuple(default, default, Flow.Protocol, Frontend?.RequestedPort ?? Flow.Port).Service;
}

/// <summary>The client or the server of a recorded request.</summary>
/// <param name="Pod">The pod that it was; null if it was none.</param>
/// <param name="Pods">The pods that make or get such connections today: that pod, or those of its workload.</param>
internal sealed record RecordedEnd(TrafficEnd End, Pod? Pod, ImmutableArray<Pod> Pods)
{
    /// <summary>Why its verdicts can't be computed; null if they can.</summary>
    public string? Unknown { get; init; }

    /// <summary>Its workload, node, domain name or address.</summary>
    public string Name => Pod is { Origin: not PodOrigin.Unknown } pod ? pod.Workload : $"{End}";
}

/// <summary>The way in which a client reached a Service.</summary>
/// <param name="Kinds">Several if the record does not say which of its external addresses the client used.</param>
/// <param name="Address">Null if the record does not have it.</param>
/// <param name="NodePort">0 if the port has none.</param>
internal sealed record Frontend(ObjectId Service, ImmutableArray<FrontendKind> Kinds, IpAddress? Address, ushort Port, ushort NodePort)
{
    public ushort RequestedPort => Kinds is [FrontendKind.NodePort] && NodePort != 0 ? NodePort : Port;
}

internal enum FrontendKind
{
    ClusterIp,
    LoadBalancer,
    ExternalIp,
    NodePort,
}
