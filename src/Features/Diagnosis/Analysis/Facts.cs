using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>What the nodes on the routes have recorded, apart from their traffic.</summary>
internal sealed class Facts(EvidenceSource source, IReadOnlyDictionary<NodeName, NodeEvidence> nodes)
{
    /// <summary>An error that was last counted longer ago has ended.</summary>
    public static TimeSpan CurrentTime { get; } = TimeSpan.FromSeconds(15);

    /// <summary>How long after a container's end its client may first notice it. The kubelet's times are rounded down to seconds.</summary>
    public static TimeSpan NoticeTime { get; } = TimeSpan.FromSeconds(15);

    public EvidenceSource Source => source;

    public IReadOnlyDictionary<NodeName, NodeEvidence> Nodes => nodes;

    /// <summary>The routes of the connection that the user has named; null in a survey.</summary>
    public RoutePlan? Question { get; set; }

    /// <summary>The explained failures of the resolvers' own connections.</summary>
    public List<RouteFinding> UpstreamFailures { get; } = [];

    public static ConnectionEnd HostOf(NodeName? node) => new(node, null, [], Period.Always);

    public NodeEvidence Of(NodeName? node) => node is { } name ? nodes.GetValueOrDefault(name, NodeEvidence.Empty) : NodeEvidence.Empty;

    /// <summary>The errors of a pod, or of its node's own network for any other end.</summary>
    public IEnumerable<NetworkError> ErrorsOf(ConnectionEnd end, Period period) => Of(end.Node).Errors.Concat(Of(end.Node).BridgeDrops)
        .Where(error =>
            Overlaps(error, period) && (error.Address is { } owner ? end.Addresses.Contains(owner) && Overlaps(error, end.Period) : end.Pod is null));

    /// <summary>The errors that are still being counted at the end of the time range.</summary>
    public IEnumerable<NetworkError> CurrentErrorsOf(ConnectionEnd end) => ErrorsOf(end, Period.Since(source.EndTime - CurrentTime));

    /// <summary>The recorded states of an end's Pod, oldest first. On a node's own network, that is the Pod which declares the port.</summary>
    public List<PodRecord> StatesOf(ConnectionEnd end, ushort port = 0)
    {
        var states = Of(end.Node).PodStates;
        var key = end.Pod ?? end.HostPod ?? states.LastOrDefault(pod => pod.HostNetwork?.Ports.Split(',').Contains($"{port}") == true)?.Key;
        return [.. states.Where(pod => pod.Key == key && pod.At - end.Period.To < NoticeTime)];
    }

    /// <summary>Whether a pod's counters have just been read, so that the absence of an error is evidence too.</summary>
    public bool IsWatched(ConnectionEnd end) =>
        end is { Pod: { } pod, Period.IsOpen: true, Node: { } node } && source.IsLive && source.Team?.Owns(pod) != false
        && !source.MissingNodes.ContainsKey(node) && StatesOf(end) is [.., { RuntimeClass: null }]
        && !CurrentErrorsOf(end).Concat(CurrentErrorsOf(HostOf(node))).Any(error => error.Kind == NetworkErrorKind.NoSockets);

    /// <summary>The node that has an address itself.</summary>
    public NodeName? NodeWith(IpAddress address) => source.OwnerOf(address) is { } owner && owner.HasAddress(address) ? owner.Name
        : nodes.FirstOrDefault(node => node.Value.Routes.Any(scan => scan.Source == address)) is { Value: not null } host ? host.Key : null;

    private static bool Overlaps(NetworkError error, Period period) =>
        period.From - error.Last <= Attempt.Tolerance && error.First - period.To <= Attempt.Tolerance;
}
