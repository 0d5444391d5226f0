using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>Reports each open connection of the node by its original addresses, from a single, unspecified thread.</summary>
/// <returns>False if conntrack can't be read now.</returns>
internal delegate Task<bool> ConnectionLister(Action<IpAddress, IpAddress> onConnection, CancellationToken cancellationToken);

/// <summary>Finds out which expired DNS answers still have connections, so that only those keep their flows. Lives on the event loop.</summary>
internal sealed class ConnectionScanner(AnswerLearner learner, ConnectionLister list, TimeProvider time)
{
    /// <summary>Listing conntrack is costly, so the short interval applies only while expired answers pile up.</summary>
    private static readonly TimeSpan s_minInterval = TimeSpan.FromMinutes(1), s_maxInterval = TimeSpan.FromHours(1);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        long? lastScanAt = null;
        while (true)
        {
            var isDue = lastScanAt is not { } at || time.GetElapsedTime(at) >= s_maxInterval;
            if (learner.Pods.Any(pod => pod.Answers.HasManyExpired || isDue && pod.Answers.HasExpired) && await ScanAsync(cancellationToken))
                lastScanAt = time.GetTimestamp();
            await Task.Delay(s_minInterval, time, cancellationToken);
        }
    }

    private async Task<bool> ScanAsync(CancellationToken cancellationToken)
    {
        var startedAt = time.GetUtcNow();
        var targets = learner.Pods.ToDictionary(pod => pod, _ => new HashSet<IpAddress>());
        var bySource = targets.SelectMany(pod => pod.Key.Addresses, (pod, source) => (source, pod.Value)).ToLookup(p => p.source, p => p.Value);
        var isComplete = await list((source, target) =>
        {
            foreach (var podTargets in bySource[source])
                podTargets.Add(target);
        }, cancellationToken);
        foreach (var (pod, connected) in targets)
            pod.SetConnected(isComplete ? connected : null, startedAt);
        return isComplete;
    }
}
