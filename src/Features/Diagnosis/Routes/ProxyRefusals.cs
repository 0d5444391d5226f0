using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Recognizes refusals that are recorded as an endpoint's, but come from the Service proxy.</summary>
/// <remarks>
/// If a Service loses its last endpoint while a SYN is unanswered, conntrack still translates the retransmissions, and the proxy then rejects them. Such an
/// attempt is recorded twice: as unanswered through the Service, and as refused at the endpoint's address without a Service.
/// </remarks>
internal static class ProxyRefusals
{
    /// <summary>How long Linux retransmits a SYN by default.</summary>
    private static readonly TimeSpan s_retransmissionTime = TimeSpan.FromSeconds(127);

    /// <summary>Removes the second record of each such attempt.</summary>
    /// <param name="attempts">Oldest first.</param>
    public static IEnumerable<Attempt> Without(List<Attempt> attempts)
    {
        var unanswered = attempts.Where(a => a is { Outcome: TrafficOutcome.Unanswered, Flow: { Service: not null, HasEndpoint: true } }).ToLookup(KeyOf);
        var duplicates = attempts.Where(a => a is { Outcome: TrafficOutcome.Refused, Flow.Service: null } && unanswered.Contains(KeyOf(a))).GroupBy(KeyOf)
            .SelectMany(refusals => Attempt.SplitAtGaps(refusals).Where(burst => AreRetransmissions(burst, unanswered[refusals.Key])))
            .SelectMany(burst => burst).ToHashSet(ReferenceEqualityComparer.Instance);
        return attempts.Where(attempt => !duplicates.Contains(attempt));
    }

    /// <summary>Whether the refusals began only when the Service stopped choosing the endpoint, and ended with its last attempt's retransmissions.</summary>
    private static bool AreRetransmissions(List<Attempt> refusals, IEnumerable<Attempt> unanswered) =>
        unanswered.LastOrDefault(attempt => attempt.Time - refusals[^1].Time < s_retransmissionTime) is { } last
        && last.Time - refusals[0].Time < 2 * Attempt.Tolerance && refusals[^1].Time - last.Time < s_retransmissionTime;

    private static (NodeName, IpAddress, IpAddress, byte, ushort) KeyOf(Attempt a) =>
        (a.Node, a.Flow.Source.Address, a.Flow.Target.Address, a.Flow.Protocol, a.Flow.Port);
}
