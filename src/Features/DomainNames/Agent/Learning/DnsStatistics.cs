using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>DNS packet counters since the agent's start, and the latest problems to report in the status. Lives on the event loop.</summary>
internal sealed class DnsStatistics
{
    /// <summary>Messages of trusted resolvers, with or without addresses.</summary>
    public long Trusted { get; set; }

    public long Untrusted { get; set; }

    public long Malformed { get; set; }

    /// <summary>Packets that were not read, because too many were waiting.</summary>
    public long Unread { get; set; }

    public (DateTimeOffset At, string Pod)? LastUnread { get; set; }

    /// <summary>TCP segments of trusted resolvers whose stream's framing is unknown, and whose connection the agent has reset.</summary>
    public long UnframedReset { get; set; }

    /// <summary>Such segments that the pod has received without a reset, because it has no enforced name or the agent only got a copy.</summary>
    public long UnframedDelivered { get; set; }

    /// <summary>Packets that a pod's rate limit dropped before they reached the agent; see <see cref="DnsLoss"/>.</summary>
    public long LostByRate { get; set; }

    /// <summary>Packets lost in a full queue between the datapath and the agent.</summary>
    public long LostInQueues { get; set; }

    public (DateTimeOffset At, string Pod, DnsLoss Cause, long Packets)? LastLoss { get; set; }

    /// <summary>Addresses that a rule allowed, and that were evicted because of <c>--dns-max-names</c>.</summary>
    public long EvictedByNames { get; set; }

    /// <summary>Allowed addresses that were evicted because of <c>--dns-max-addresses</c>.</summary>
    public long EvictedByAddresses { get; set; }

    public (DateTimeOffset At, string Pod, AnswerChange Limit)? LastEviction { get; set; }

    /// <summary>The last untrusted answer for a name that a rule allows.</summary>
    public (DateTimeOffset At, string Pod, IpAddress Resolver)? LastUntrusted { get; set; }
}
