using Fabric.FlowRecords;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>Fabric itself drops the client's packets: it carries no multicast or broadcast, and no source address but the pod's own.</summary>
internal sealed class UncarriedPackets() : Hypothesis(Symptom.NoFailure | Symptom.Unsent)
{
    private const byte Vrrp = 112;

    public static IEnumerable<NetworkError> DropsOf(Facts facts, ConnectionEnd pod) =>
        facts.CurrentErrorsOf(pod).Where(error => error.Kind is NetworkErrorKind.Multicast or NetworkErrorKind.ForeignSource);

    /// <summary>Many programs look for their neighbors, and do without an answer: by DHCP, NetBIOS, SSDP, WS-Discovery, mDNS or LLMNR.</summary>
    public static bool IsDiscovery(NetworkError drop) => drop.Port is 67 or 547 or 137 or 138 or 1900 or 3702 or 5353 or 5355;

    public static string ReasonOf(NetworkError drop) => drop.Kind == NetworkErrorKind.ForeignSource
        ? $"it sends from {drop.Sender}, which is not its pod's address, so Fabric drops the packets"
        : $"it sends {(drop.Protocol == Vrrp ? "VRRP" : drop.Port > 0 ? $"udp/{drop.Port}" : $"IP protocol {drop.Protocol}")} to {drop.Peer}, "
            + "and the pod network carries no multicast or broadcast";

    public static Remedy RemedyFor(NetworkError drop) => new(drop.Kind == NetworkErrorKind.ForeignSource
        ? "Let the pod masquerade what it forwards, or attach it to a secondary network."
        : "Let the pods address each other by unicast, as with a headless Service, or attach them to a secondary network.");

    protected override Verdict? Test(Case c)
    {
        if (c.Plan.Role != PlanRole.Connection || DropsOf(c.Facts, c.Route.Client).Where(drop => !IsDiscovery(drop) || drop.Port == c.Route.Port)
            .ToList() is not [var any, ..] drops)
            return null;
        var ofServer = c.Leg is { Target.Pod: not null } leg ? DropsOf(c.Facts, leg.Target).ToList() : [];
        var relevant = drops.Find(drop => drop.Peer == c.Dialled || drop.Kind == NetworkErrorKind.Multicast
            && (drop.Port > 0 && drop.Port == c.Route.Port || ofServer.Exists(other => (other.Peer, other.Port) == (drop.Peer, drop.Port))));
        if (relevant is null || c.Is(Symptom.Working))
            return relevant is null ? new Observation($"Also, {ReasonOf(any)}.") : new Doubt(ReasonOf(relevant));
        var all = c.Facts.ErrorsOf(c.Route.Client, Period.Always).Where(drop => (drop.Kind, drop.Peer) == (relevant.Kind, relevant.Peer)).ToList();
        return c.Explain((relevant.Kind, relevant.Peer), ReasonOf(relevant), $"{c.Route.Client.Node} dropped them, last at {Time(all[^1].Last)}.")
            .Since(all[0].First) with
        {
            Cause = Cause.Dropped, Leg = null, Remedy = RemedyFor(relevant),
        };
    }
}
