using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>One client's connections to the destination, in one IP family and to one port.</summary>
internal sealed class ClientRoute(ConnectionEnd client, IpAddress source, PacketProtocol protocol, ushort port)
{
    public ConnectionEnd Client => client;

    public IpAddress Source => source;

    public PacketProtocol Protocol => protocol;

    public ushort Port => port;

    public string PortName => DiagnosisText.Port(protocol, port);

    public ServiceTimeline? Service { get; init; }

    /// <summary>The addresses at which a proxy translates the connections; empty if the client connects to the targets themselves.</summary>
    public ImmutableArray<IpAddress> Frontends { get; init; } = [];

    /// <summary>Whether the client connects to the Service's endpoints itself, as ingress controllers do.</summary>
    public bool BypassesService { get; init; }

    /// <summary>The node at which the connections enter the pod network, usually the client's own; null if unknown.</summary>
    public NodeName? EntryNode { get; set; } = client.Node;

    /// <summary>The packet to a LoadBalancer IP, external IP or node port, which may be dropped before an endpoint is chosen.</summary>
    public PacketQuery? FrontendPacket { get; set; }

    public List<Leg> Legs { get; } = [];

    /// <summary>The attempts as recorded by the first node on the path, oldest first. The leg is null if no endpoint or an unexpected one was chosen.</summary>
    public List<(Attempt Attempt, Leg? Leg)> Attempts { get; } = [];

    /// <summary>The TCP statistics of its connections.</summary>
    public List<(Attempt Sample, Leg? Leg)> Traffic { get; } = [];

    /// <summary>The client's attempts to any destination, oldest first.</summary>
    public List<Attempt> ClientAttempts { get; } = [];

    /// <summary>Observations that contradict its successes, though no connection is known to have failed. Each completes a sentence.</summary>
    public List<string> Doubts { get; } = [];

    /// <summary>What its client does instead of connecting, a sentence each.</summary>
    public List<string> Hints { get; } = [];

    /// <summary>What could not be observed of its connections, a sentence each.</summary>
    public List<string> BlindSpots { get; } = [];

    /// <summary>What <c>--probe</c> found from its client; null if it was not probed.</summary>
    public ProbeReport? Probe { get; set; }

    /// <summary>Ordered by how well they explain a failed attempt, best first.</summary>
    public List<Finding> Findings { get; } = [];

    /// <summary>When the client itself last tried; null if it has not.</summary>
    public DateTimeOffset? LastAttemptTime => Attempts.FindLast(p => !p.Attempt.IsProbe).Attempt?.Time;

    public bool HasAttempts => LastAttemptTime is not null;

    public IEnumerable<NodeName> Nodes => Legs.SelectMany(leg => leg.Nodes).Concat(new[] { client.Node, EntryNode }.OfType<NodeName>()).Distinct();

    /// <summary>The address to which the client connects now, in order to reach a target.</summary>
    public IpAddress? DialledFor(Leg? leg) => Frontends is [.., var frontend] ? frontend : leg?.Dialled;

    /// <summary>The name of a target's workload, or of the whole destination.</summary>
    public string NameOf(Leg? leg) => leg is not null ? Workloads.FromPodName($"{leg.Target}")
        : Service is { Versions: [.., var last] } ? $"Service {last.Service.Key}" : "the destination";

    /// <summary>Whether the attempt belongs to this route. A record of a DNS error, which has a <c>Lookup</c>, belongs to none.</summary>
    public bool Includes(Attempt attempt)
    {
        var flow = attempt.Flow;
        if (flow.Source.Address != source || attempt.Protocol != protocol || flow.Lookup is not null
            || !client.Period.Contains(attempt.Time, Attempt.Tolerance))
            return false;
        if (Frontends.IsEmpty)
            return LegOf(attempt) is not null && !(BypassesService && flow.Service is not null);
        // A policy's denial (a null outcome) of a packet that the host or another node has translated records the endpoint, but not the Service.
        if (attempt.Outcome is null && flow.Service is null && LegOf(attempt) is not null)
            return true;
        return flow.Service is { Address: null, Name: var name }
            ? name == Service!.Versions[^1].Service.Key && LegOf(attempt) is not null
            : Frontends.Contains(flow.RequestedAddress) && attempt.RequestedPort == port;
    }

    /// <remarks>A connection can outlive the endpoint or the pod that it was made to.</remarks>
    public Leg? LegOf(Attempt attempt) => Legs.FindLast(leg => leg.Matches(attempt, default)) ?? Legs.Find(leg => leg.Matches(attempt, Attempt.Tolerance))
        ?? (attempt.IsAfterHandshake ? Legs.FindLast(leg => leg.HasOutlived(attempt)) : null);

    /// <summary>The times at which data was seen to arrive from a target; from any target if it is null.</summary>
    public IEnumerable<DateTimeOffset> RepliesFrom(Leg? leg) =>
        from entry in Traffic
        where leg is null || entry.Leg == leg
        from time in entry.Sample.Tcp!.Statistics.Replies is { } replies ? new[] { replies.First, replies.Last } : []
        where time <= entry.Sample.Time
        select time;
}

/// <summary>The branch of a <see cref="ClientRoute"/> to one pod or endpoint, for the period in which that is a valid target.</summary>
/// <param name="packet">The packet as it arrives at the target's node.</param>
internal sealed class Leg(ConnectionEnd target, Period period, PacketQuery packet)
{
    public ConnectionEnd Target { get; set; } = target;

    public Period Period => period;

    public PacketQuery Packet => packet;

    public IpAddress Address => packet.Target.Address!.Value;

    public ushort Port => packet.Port ?? 0;

    /// <summary>The node's address for a host port; otherwise <see cref="Address"/>.</summary>
    public IpAddress Dialled { get; init; } = packet.Target.Address!.Value;

    /// <summary>The nodes that its packets crossed, in order.</summary>
    public List<(Period Period, NodeName[] Nodes)> Paths { get; } = [];

    /// <summary>The attempts as the target's node recorded them, if that is not the first node on the path.</summary>
    public List<Attempt> TargetAttempts { get; } = [];

    /// <summary>The TCP statistics as the target's node recorded them.</summary>
    public List<Attempt> TargetTraffic { get; } = [];

    /// <summary>Where its packets left the pod network, oldest first; empty if they stay inside.</summary>
    public List<NetworkExit> Exits { get; } = [];

    /// <summary>Whether the rules were evaluated up to the target at the end of its period.</summary>
    public bool IsFullyTraced { get; set; }

    public IEnumerable<NodeName> Nodes => Paths.SelectMany(path => path.Nodes).Concat(Target.Node is { } node ? [node] : []);

    public bool Matches(Attempt attempt, TimeSpan margin) =>
        attempt.Flow.Target.Address == Address && attempt.Flow.Port == Port && period.Contains(attempt.Time, margin);

    public bool HasOutlived(Attempt attempt) => attempt.Flow.Target is var end && end.Address == Address && attempt.Flow.Port == Port
        && period.To < attempt.Time && (end.Pod is null || Target.Pod is null || $"{end}" == Target.Pod);
}

/// <summary>How packets left the pod network, starting at a given time.</summary>
/// <param name="Origin">The journal event that changed the exit; null for the first exit, or if it is unknown.</param>
internal sealed record NetworkExit(DateTimeOffset From, PacketOutcome.ToHost Outcome, string? Origin);
