using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;

namespace Fabric.Diagnosis.Agent;

/// <summary>Tracks the readiness, restarts and termination of this node's Pods. Lives on the event loop.</summary>
/// <param name="hasSynced">Whether all Pods of the node have been received.</param>
internal sealed class PodTracker(Action changed, Func<bool> hasSynced, TimeProvider time)
{
    private const int MaxPending = 4096, MaxPorts = 16, MaxTextLength = 63;

    private readonly Dictionary<string, PodRecord> _current = [];
    private readonly List<PodRecord> _pending = [];

    public void Received(PodObject pod) => Set(RecordOf(pod, time.GetUtcNow()));

    public void Deleted(string ns, string name)
    {
        if (_current.GetValueOrDefault($"{ns}/{name}") is { } last)
            Set(last with { At = time.GetUtcNow(), IsGone = true });
        _current.Remove($"{ns}/{name}");
    }

    /// <summary>The event that brings the recorded Pods up to date, if they differ. The changes are forgotten once it has been enumerated.</summary>
    public IEnumerable<EvidenceRecorded> Changes(EvidenceState recorded)
    {
        var count = _pending.Count;
        // After a restart, every Pod is received again. Those that were deleted meanwhile are not.
        var received = _pending.GroupBy(pod => pod.Key)
            .SelectMany(versions => versions.SkipWhile(pod => recorded.Pods.TryGetValue(pod.Key, out var old) ? AreSame(pod, old) : pod.IsGone));
        var missed = recorded.Pods.Values.Where(pod => hasSynced() && !_current.ContainsKey(pod.Key) && !_pending.Exists(other => other.Key == pod.Key));
        if (received.Concat(missed.Select(pod => pod with { At = time.GetUtcNow(), IsGone = true })).ToList() is [_, ..] changes)
            yield return EvidenceRecorded.Empty with { Pods = [.. changes] };
        _pending.RemoveRange(0, count);
    }

    private static bool AreSame(PodRecord one, PodRecord other) => one with { At = other.At } == other;

    private static PodRecord RecordOf(PodObject pod, DateTimeOffset now)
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
        };
    }

    private static string? Shorten(string? text) => text?.Length > MaxTextLength ? text[..MaxTextLength] : text;

    private void Set(PodRecord pod)
    {
        if (_current.TryGetValue(pod.Key, out var before) && AreSame(pod, before))
            return;
        _current[pod.Key] = pod;
        if (_pending.Count < MaxPending)
            _pending.Add(pod);
        changed();
    }
}
