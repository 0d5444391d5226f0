using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;

namespace Fabric.Diagnosis.Agent;

/// <summary>Extracts the recorded fields from a Pod. Pure.</summary>
internal static class PodRecords
{
    private const int MaxPorts = 16, MaxTextLength = 63, MaxListLength = 1024;

    public static PodRecord Of(PodObject pod, DateTimeOffset now)
    {
        // Among the init containers, those that have restarted are sidecars or have failed.
        ContainerStatus[] containers =
            [.. pod.Status?.ContainerStatuses ?? [], .. (pod.Status?.InitContainerStatuses ?? []).Where(container => container.RestartCount > 0)];
        var exits = from container in containers
                    let end = container.State?.Terminated ?? container.LastState?.Terminated
                    where end is not null
                    select new ContainerExit(end.FinishedAt ?? default, Shorten(container.Name) ?? "", Shorten(end.Reason) ?? "", end.ExitCode ?? 0);
        var ports = (pod.Spec?.Containers ?? []).SelectMany(container => container.Ports ?? []).Select(port => port.ContainerPort);
        return new PodRecord(now, pod.Metadata.Namespace ?? "", pod.Metadata.Name ?? "")
        {
            IsUnready = (pod.Status?.Conditions ?? []).Any(condition => condition is { Type: "Ready", Status: not "True" }),
            IsTerminating = pod.Metadata.DeletionTimestamp is not null,
            IsGone = PodInfoReader.IsTerminated(pod),
            Restarts = (int)Math.Min(int.MaxValue, containers.Sum(container => (long?)container.RestartCount ?? 0)),
            LastExit = exits.MaxBy(exit => exit.At),
            Problem = Shorten(pod.Status?.Reason ?? containers.Select(container => container.State?.Waiting?.Reason)
                .FirstOrDefault(reason => reason is not (null or "ContainerCreating" or "PodInitializing"))),
            HostNetwork = pod.Spec?.HostNetwork == true ? new HostNetworkUse(string.Join(',', ports.Distinct().Take(MaxPorts))) : null,
            DnsPolicy = pod.Spec?.DnsPolicy is not "ClusterFirst" ? Shorten(pod.Spec?.DnsPolicy) : null,
            RuntimeClass = Shorten(pod.Spec?.RuntimeClassName),
            UnpassedProbe = UnpassedProbeOf(pod),
            Names = NamesOf(pod.Spec) is var names && names != new NameSettings() ? names : null,
        };
    }

    private static string? Shorten(string? text) => text?.Length > MaxTextLength ? text[..MaxTextLength] : text;

    private static ReadinessProbe? UnpassedProbeOf(PodObject pod)
    {
        var unready = (pod.Status?.ContainerStatuses ?? []).Concat(pod.Status?.InitContainerStatuses ?? [])
            .Where(status => status is { Ready: false, State: { Waiting: null, Terminated: null } }).Select(status => status.Name).ToList();
        var container = ContainersOf(pod.Spec).FirstOrDefault(container => container.ReadinessProbe is not null && unready.Contains(container.Name));
        if (container?.ReadinessProbe is not { } probe)
            return null;
        // A query may have a token.
        var path = probe.HttpGet is { } http ? (http.Path ?? "/").Split('?')[0] : null;
        return new ReadinessProbe(Shorten(container.Name) ?? "", Shorten((probe.HttpGet ?? probe.TcpSocket)?.Port), Shorten(path));
    }

    private static IEnumerable<PodContainer> ContainersOf(PodSpec? spec) =>
        (spec?.Containers ?? []).Concat((spec?.InitContainers ?? []).Where(container => container.RestartPolicy == "Always"));

    private static NameSettings NamesOf(PodSpec? spec)
    {
        var variables = ContainersOf(spec).Select(container => container.Env).FirstOrDefault(env => env is not null);
        var url = variables?.Proxy.Contains("://", StringComparison.Ordinal) == false ? $"http://{variables.Proxy}" : variables?.Proxy;
        var proxy = Uri.TryCreate(url, UriKind.Absolute, out var parsed) ? parsed : null;
        var ndots = spec?.DnsConfig?.Options?.FirstOrDefault(option => option.Name == "ndots")?.Value;
        return new NameSettings
        {
            HostAliases = Join((spec?.HostAliases ?? []).SelectMany(alias => alias.Hostnames ?? [], (alias, name) => $"{name}={alias.Ip}")),
            Nameservers = Join(spec?.DnsConfig?.Nameservers ?? []),
            Searches = Join(spec?.DnsConfig?.Searches ?? []),
            Ndots = int.TryParse(ndots, CultureInfo.InvariantCulture, out var dots) ? dots : null,
            ProxyHost = proxy?.IdnHost is { Length: < MaxListLength } host ? host : null,
            ProxyPort = (ushort)Math.Max(0, proxy?.Port ?? 0),
            NoProxy = proxy is null ? null : Join(NameSettings.Split(variables!.NoProxy)),
        };
    }

    /// <summary>Joins the items that fit into the limit.</summary>
    private static string? Join(IEnumerable<string> items)
    {
        var length = 0;
        return string.Join(',', items.TakeWhile(item => (length += item.Length + 1) <= MaxListLength)) is [_, ..] list ? list : null;
    }
}
