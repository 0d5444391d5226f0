using System.Collections.Immutable;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The client sends its requests to an HTTP proxy, and not to the destination.</summary>
internal sealed class HttpProxy() : Hypothesis(Symptom.Idle)
{
    /// <summary>The usual ports of Squid, Privoxy, Tinyproxy and SOCKS.</summary>
    private static readonly ushort[] s_proxyPorts = [3128, 3129, 8118, 8888, 1080];

    protected override Verdict? Test(Case c)
    {
        var (target, settings) = (c.Plan.Connection.Target, c.ClientPod?.Names);
        var attempts = c.RecentAttempts.FindAll(a => a.Flow.Lookup is null && a.RequestedPort != c.Route.Port
            && (settings?.ProxyHost is null ? s_proxyPorts.Contains(a.RequestedPort) : a.RequestedPort == settings.ProxyPort));
        if (c.Plan.Role != PlanRole.Connection || c.Route.HasAttempts)
            return null;
        var name = target.Domain ?? target.Address?.ToString() ?? target.Service?.Versions[^1].Service.Name;
        if (settings?.ProxyHost is not { } host)
        {
            return attempts is not [.., var seen] ? null
                : new Observation($"The client connects to {seen.Flow.Target}, port {seen.RequestedPort}, a usual port of "
                + $"an HTTP proxy. If it has HTTP_PROXY or HTTPS_PROXY, its NO_PROXY must cover {name ?? "the destination"}.");
        }
        if (name is null || NameSettings.Split(settings.NoProxy).Any(entry => Covers(entry.TrimStart('*').TrimStart('.'), name)))
            return null;
        var fact = $"Its Pod names the HTTP proxy {host}:{settings.ProxyPort}, and its NO_PROXY ({settings.NoProxy ?? "not set"}) does not cover {name}.";
        // A proxy is the right way to the outside.
        if (attempts is not [.., var last] || target.Service is null && attempts.TrueForAll(attempt => attempt.IsSuccess))
            return new Observation(fact);
        var outcome = $"It has made no attempt to the destination, and its last one to the proxy {(last.IsSuccess ? "succeeded" : "failed")} at "
            + $"{Time(last.Time)}.";
        return c.Explain((host, name), $"it connects to the HTTP proxy {host}:{settings.ProxyPort} instead", outcome)
            .Infer(fact, $"The client sends its requests for {name} to the proxy.") with
        {
            Cause = Cause.OtherAddress, Leg = null,
            Remedy = target.Service is null
                ? new Remedy("See why the proxy fails:", $"kubectl fabric why {ShellQuote($"{c.Route.Client}")} {ShellQuote(host)} --port {settings.ProxyPort}")
                : new Remedy($"Add {name} to NO_PROXY in the pod's template."),
        };
    }

    private static bool Covers(string entry, string name) => entry.Length == 0 || $".{name}".EndsWith($".{entry}", StringComparison.OrdinalIgnoreCase);
}
