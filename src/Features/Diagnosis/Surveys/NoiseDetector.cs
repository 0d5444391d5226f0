using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Recognizes scans, fallbacks and start-up failures by their attempts, before any connection is diagnosed.</summary>
/// <param name="end">The end of the time range.</param>
internal sealed class NoiseDetector(ClientHistory history, DateTimeOffset end)
{
    /// <summary>A scan tries at least this many ports or addresses.</summary>
    private const int MinScanned = 10;

    /// <summary>No application needs this many ports of one address, so they are a scan however often it is repeated.</summary>
    private const int MinScannedRepeatedly = 30;

    /// <summary>A scanner gives up after a few attempts, and an application does not.</summary>
    private const int MaxScanAttempts = 6;

    private static readonly TimeSpan s_startupTime = TimeSpan.FromMinutes(2);

    /// <summary>Only the first and the last attempt of a minute have timestamps.</summary>
    private static readonly TimeSpan s_sampleInterval = TimeSpan.FromMinutes(1);

    public void Classify(List<SurveyedConnection> connections)
    {
        var candidates = connections.FindAll(connection => connection.Failures.Count > 0 && connection.Failures.TrueForAll(IsUnconnected));
        var unsuccessful = candidates.FindAll(connection => connection.Successes.Count == 0);
        foreach (var ports in unsuccessful.GroupBy(c => (c.ClientName, c.Flow.RequestedAddress)))
            MarkScan([.. ports], NoiseKind.PortScan);
        foreach (var connection in candidates)
            connection.Noise ??= IsFallback(connection) ? NoiseKind.Fallback : IsStartup(connection) ? NoiseKind.Startup : null;
        foreach (var addresses in unsuccessful.Where(c => c.Noise is null).GroupBy(c => (c.ClientName, c.Flow.PortName)))
            MarkScan([.. addresses], NoiseKind.AddressScan);
    }

    /// <summary>Whether the handshake failed. Any later failure has hurt an application.</summary>
    private static bool IsUnconnected(Attempt failure) =>
        failure.Outcome is null or TrafficOutcome.Refused or TrafficOutcome.Unanswered or TrafficOutcome.Unreachable;

    private static void MarkScan(List<SurveyedConnection> connections, NoiseKind kind)
    {
        var median = connections.Select(connection => connection.FailureCount).Order().ElementAt(connections.Count / 2);
        var isBrief = median <= MaxScanAttempts || kind == NoiseKind.PortScan && connections.Count >= MinScannedRepeatedly;
        // The client may also need one of the ports, and tries that one far more often.
        var scanned = connections.FindAll(connection => connection.FailureCount <= Math.Max(MaxScanAttempts, 2 * median));
        if (isBrief && scanned.Count >= MinScanned)
            scanned.ForEach(connection => connection.Noise = kind);
    }

    /// <summary>Whether a client that could not connect would try the other flow next.</summary>
    private static bool IsAlternative(TrafficFlow failed, TrafficFlow other)
    {
        var haveSameName = failed.Target.QueriedNames.Intersect(other.Target.QueriedNames).Any();
        var areExternal = failed is { Target.Kind: TrafficEndKind.External, Service: null } && other is { Target.Kind: TrafficEndKind.External, Service: null };
        // In the cluster, clients spread their connections over a name's pods, so one pod's failures are real.
        if (failed.Source.Address.IsV6 == other.Source.Address.IsV6)
            return areExternal && haveSameName;
        var isSameServer = failed.Service?.Name is { } service ? service == other.Service?.Name
            : failed.Target.Pod is not null && Destination.WorkloadOf(failed.Target) == Destination.WorkloadOf(other.Target);
        // Without recorded names, only the port and the time connect the two. Clients try IPv6 first.
        var mayBeSameHost = areExternal && failed.Source.Address.IsV6 && (failed.Target.Domain ?? other.Target.Domain) is null;
        return haveSameName || isSameServer || mayBeSameHost;
    }

    private bool IsFallback(SurveyedConnection connection)
    {
        var (flow, last) = (connection.Flow, connection.Failures[^1]);
        // An address that has worked and stopped is news, even if the client copes.
        if (connection.Successes.Exists(success => success.Flow.RequestedAddress == flow.RequestedAddress))
            return false;
        var alternatives = history.SuccessesOf(flow.Source)
            .Where(success => (success.Protocol, success.RequestedPort) == (last.Protocol, last.RequestedPort) && IsAlternative(flow, success.Flow)).ToList();
        return alternatives.Exists(success => last.Time - success.Time < 2 * Attempt.Tolerance)
            && 2 * alternatives.Sum(success => success.Count) >= connection.FailureCount
            && connection.Failures.TrueForAll(failure => alternatives.Exists(success =>
                success.Flow.Source.Pod == failure.Flow.Source.Pod && (success.Time - failure.Time).Duration() <= s_sampleInterval));
    }

    private bool IsStartup(SurveyedConnection connection)
    {
        var (flow, last) = (connection.Flow, connection.Failures[^1]);
        if (flow is { Source.Kind: TrafficEndKind.Node, Target.Kind: TrafficEndKind.Pod, Service: null } && flow.Source.Node == flow.Target.Node)
        {
            // The kubelet probes each new pod until its server listens.
            var passed = connection.Successes.Find(success => success.Flow.Target.Address == flow.Target.Address);
            return connection.Failures.TrueForAll(failure => IsStarting(flow.Target.Address, failure.Time))
                && (passed is null ? IsStarting(flow.Target.Address, end) : passed.Time >= last.Time);
        }
        // Other clients wait for their servers only in a first deployment. In a rollout, the same failures are lost requests.
        return connection.Successes is [var first, ..] && first.Time >= last.Time && connection.Failures.TrueForAll(failure =>
            IsStarting(failure.Flow.Source.Address, failure.Time) || IsStarting(failure.Flow.Target.Address, failure.Time));
    }

    private bool IsStarting(IpAddress address, DateTimeOffset time) => time - history.PodAt(address, time)?.Period.From < s_startupTime;
}
