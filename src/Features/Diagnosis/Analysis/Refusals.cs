using System.Collections.Immutable;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Describes refused attempts, with the ports on which their server listened.</summary>
internal static class Refusals
{
    private static readonly TimeSpan s_maxScanAge = TimeSpan.FromMinutes(1);

    /// <summary>Whether the port has accepted the client before. Its server has then stopped, and the Service is not at fault.</summary>
    public static bool HasAccepted(ClientRoute route, Leg leg) => route.Attempts.Exists(p => p.Attempt.IsSuccess && p.Attempt.Flow.Port == leg.Port);

    public static List<string> OpenPorts(IEnumerable<Listener> listeners) =>
        [.. listeners.Where(listener => listener.Scope == ListenerScope.All).Select(listener => $"{listener.Port}")];

    public static Finding Describe(Facts facts, ClientRoute route, Leg leg, Attempt last, Period period)
    {
        var (port, target) = (DiagnosisText.Port(route.Protocol, leg.Port), route.NameOf(leg));
        var finding = new Finding(Cause.Refused, (target, port), $"{target} refuses connections to {port}", period, leg)
        {
            Symptom = Symptom.Refused,
            Changes = HasAccepted(route, leg) ? [] : Finding.ChangesBefore(leg.Period.From, route.Service?.Changes ?? []),
            Remedy = leg.Target.Pod is { } pod
                ? new Remedy("Check the port, and that the server has started:", $"kubectl logs {DiagnosisText.KubectlArgs(pod)}")
                : new Remedy("Check the port, and that the server is running. A firewall that rejects connections looks the same."),
        };
        if (route.Protocol == PacketProtocol.Udp)
            return finding with { Cause = Cause.NoListener, Reason = $"nothing listens on {port} at {target}" };
        // Skip scans that show the port open: they were taken after the fix.
        var scan = facts.Of(leg.Target.Node).Scans.LastOrDefault(s => s.Pod == leg.Address && (period with { To = last.Time }).Contains(s.At, s_maxScanAge)
            && !s.Listeners.Contains(new Listener(leg.Port, ListenerScope.All)));
        return scan is null ? finding : WithListeners(finding, route, scan.At, scan.Listeners);
    }

    public static Finding WithListeners(Finding refused, ClientRoute route, DateTimeOffset at, ImmutableArray<Listener> listeners)
    {
        var leg = refused.Leg!;
        if (route.Protocol is not (PacketProtocol.Tcp or PacketProtocol.Udp) || listeners.Contains(new Listener(leg.Port, ListenerScope.All)))
            return refused;
        var ports = OpenPorts(listeners) is [_, ..] open ? DiagnosisText.List(open) : $"no {(route.Protocol == PacketProtocol.Tcp ? "TCP" : "UDP")} port";
        return refused with
        {
            Cause = Cause.NoListener,
            Reason = $"nothing listens on {DiagnosisText.Port(route.Protocol, leg.Port)} in {route.NameOf(leg)}",
            Evidence = [.. refused.Evidence, $"At {DiagnosisText.Time(at)}, {leg.Target} listened on {ports}."],
            Listeners = listeners,
        };
    }
}
