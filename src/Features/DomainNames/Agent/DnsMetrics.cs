using Fabric.Agent.Endpoints;
using Prometheus;

namespace Fabric.DomainNames.Agent;

/// <summary>The Prometheus metrics of DNS interception.</summary>
internal sealed class DnsMetrics(NodeReader reader, AnswerLearner learner) : IMetricSource
{
    public static Action<TimeSpan> HoldObserver(NodeMetrics metrics)
    {
        Histogram? histogram = null;
        return elapsed => (histogram ??= HoldSeconds(metrics)).Observe(elapsed.TotalSeconds);
    }

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken) => reader.OnLoopAsync(() =>
    {
        Collect(metrics);
        return Task.FromResult(true);
    }, cancellationToken);

    private static Histogram HoldSeconds(NodeMetrics metrics) => metrics.Histogram("fabric_dns_hold_seconds",
        "Time from the arrival of a held DNS packet in the agent to Open vSwitch's confirmation of its release.",
        0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1);

    private void Collect(NodeMetrics metrics)
    {
        var (counts, pods) = (learner.Statistics, learner.Pods.Where(pod => pod.Watched is not null).ToArray());
        var (held, allowed) = (pods.Count(pod => pod.Watched!.HoldsAnswers), pods.Sum(pod => pod.Answers.AllowedCount));
        HoldSeconds(metrics).Publish();
        metrics.Set("fabric_dns_pods", "Pods of this node whose DNS answers are held until their flows are installed, or only recorded.", "mode",
            [("held", held), ("recorded", pods.Length - held)]);
        metrics.Set("fabric_dns_addresses", "Resolved addresses that are kept for these pods: those that a rule allows now, and all others.", "state",
            [("allowed", allowed), ("other", pods.Sum(pod => pod.Answers.Count) - allowed)]);

        var messages = metrics.Counter("fabric_dns_messages_total", "DNS messages to these pods that the agent has read.", "result");
        messages.WithLabels("trusted").IncTo(counts.Trusted);
        messages.WithLabels("untrusted").IncTo(counts.Untrusted);
        messages.WithLabels("malformed").IncTo(counts.Malformed);

        var evictions = metrics.Counter("fabric_dns_evictions_total", "Allowed addresses evicted before expiry because a pod reached its limit.", "limit");
        evictions.WithLabels("names").IncTo(counts.EvictedByNames);
        evictions.WithLabels("addresses").IncTo(counts.EvictedByAddresses);
        var lost = metrics.Counter("fabric_dns_lost_packets_total",
            "DNS packets that did not reach the agent, because of a pod's rate limit or a full queue. Intercepted answers did not reach the pod either.",
            "cause");
        lost.WithLabels("rate").IncTo(counts.LostByRate);
        lost.WithLabels("queue").IncTo(counts.LostInQueues);
        var unframed = metrics.Counter("fabric_dns_unframed_segments_total",
            "TCP segments of trusted resolvers that the agent could not read, because it had missed part of their connection.", "action");
        unframed.WithLabels("reset").IncTo(counts.UnframedReset);
        unframed.WithLabels("delivered").IncTo(counts.UnframedDelivered);
        metrics.Counter("fabric_dns_unread_packets_total", "DNS packets that the agent did not read, because too many were waiting.").IncTo(counts.Unread);
    }
}
