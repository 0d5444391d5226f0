using Fabric.Agent.Endpoints;

namespace Fabric.DomainNames.Agent;

/// <summary>Reports what keeps policy rules with domain names from working, in <c>fabric status</c> and in the NodeNetwork.</summary>
internal sealed class DnsStatus(DnsInterceptor interceptor, AnswerLearner learner, DnsRecorder recorder, TrustedResolvers resolvers) : IStatusSource
{
    /// <summary>How long a DNS answer that was evicted, untrusted, rate-limited or lost is reported.</summary>
    private static readonly TimeSpan s_reportDuration = TimeSpan.FromMinutes(10);

    public AgentStatus AddTo(AgentStatus status)
    {
        if (!learner.Pods.Any(pod => pod.Watched is not null))
            return status;

        var faults = Faults(status.At).ToArray();
        return status.WithConditions(faults.Select(fault => fault.Message)).WithObjectCondition(faults is [var first, ..]
            ? new NodeCondition(DomainNamesFeature.Condition, false, first.Reason, string.Join("; ", faults.Select(fault => fault.Message)))
            : new NodeCondition(DomainNamesFeature.Condition, true, "Learning",
                $"DNS answers are trusted if they come from {string.Join(", ", resolvers.All)}"));
    }

    private IEnumerable<(string Reason, string Message)> Faults(DateTimeOffset now)
    {
        if (interceptor.Fault is { } fault)
            yield return ("SwitchFault", fault);
        if (resolvers.All.IsEmpty)
        {
            yield return ("NoResolver",
                "no DNS resolver is trusted, because no Service in kube-system has the label k8s-app=kube-dns: name the resolvers with --dns-resolvers");
        }

        if (learner.Statistics.LastUntrusted is var (at, pod, resolver) && IsRecent(at) && !resolvers.Contains(resolver))
        {
            yield return ("UntrustedResolver",
                $"pod {pod} resolves allowed names with {resolver}, which is not a trusted resolver: use the cluster's DNS, or add it to --dns-resolvers");
        }

        if (learner.Statistics.LastEviction is var (evictedAt, affectedPod, limit) && IsRecent(evictedAt))
        {
            yield return ("Evicting",
                $"pod {affectedPod} had DNS answers evicted from its egress allowlist before they expired: "
                + $"raise --dns-max-{(limit == AnswerChange.EvictedByNames ? "names" : "addresses")}");
        }

        if (learner.Statistics.LastUnread is var (unreadAt, throttledPod) && IsRecent(unreadAt))
        {
            yield return ("RateLimited",
                $"DNS answers to pod {throttledPod} exceeded the rate limit, so their addresses were not allowed: "
                + $"the pod must resolve fewer than {AddressBudget.PerSecond} new addresses a second");
        }

        if (learner.Statistics.LastLoss is var (lostAt, receiver, cause, packets) && IsRecent(lostAt))
        {
            var reason = cause == DnsLoss.Rate
                ? "they exceeded the pod's rate limit: let it cache answers"
                : "a queue was full: give the agent and ovs-vswitchd more processor time";
            yield return ("AnswersLost", $"DNS answers to pod {receiver} were lost on the way to the agent (most recently {packets}), because {reason}");
        }

        if (learner.Pods.Where(p => p.Watched is not null && IsRecent(p.LastUnframed?.At)).MaxBy(p => p.LastUnframed?.At) is { } client)
        {
            yield return ("UnreadConnection", $"DNS answers to pod {client.Pod} were not read, because the agent had missed part of its TCP connection to "
                + $"{client.LastUnframed?.Resolver}: if the pod still uses that connection, let it reconnect");
        }

        if (recorder.Fault is { } journalFault)
            yield return ("JournalFault", $"DNS answers can't be journalled: {journalFault}");

        // A time is in the future after the clock has stepped back.
        bool IsRecent(DateTimeOffset? time) => (now - time)?.Duration() < s_reportDuration;
    }
}
