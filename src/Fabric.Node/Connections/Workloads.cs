using System.Text.RegularExpressions;

namespace Fabric.Node.Connections;

/// <summary>Derives a pod's workload from the labels that Kubernetes' controllers give their pods.</summary>
internal static partial class Workloads
{
    /// <summary>Sets of labels that commonly identify a workload. The first set whose first label the pod has is used.</summary>
    private static readonly string[][] s_identifying =
    [
        ["app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/component"],
        ["app", "component", "tier", "role"],
        ["k8s-app"],
    ];

    /// <summary>Labels that differ between the pods or the versions of one workload.</summary>
    private static readonly HashSet<string> s_changing = new(StringComparer.Ordinal)
    {
        "pod-template-hash", "pod-template-generation", "controller-revision-hash", "rollouts-pod-template-hash", "statefulset.kubernetes.io/pod-name",
        "apps.kubernetes.io/pod-index", "controller-uid", "job-name", "version", "app.kubernetes.io/version", "helm.sh/chart", "chart",
        "topology.kubernetes.io/zone", "topology.kubernetes.io/region",
    };

    public static string NameOf(string pod, IReadOnlyDictionary<string, string> labels)
    {
        if ((labels.GetValueOrDefault("batch.kubernetes.io/job-name") ?? labels.GetValueOrDefault("job-name")) is { } job)
            return CronJobSuffix().Replace(job, "");
        if (labels.GetValueOrDefault("pod-template-hash") is { } hash && pod.LastIndexOf($"-{hash}-", StringComparison.Ordinal) is > 0 and var at)
            return pod[..at];
        // StatefulSets and DaemonSets.
        return labels.ContainsKey("controller-revision-hash") && pod.LastIndexOf('-') is > 0 and var dash ? pod[..dash] : pod;
    }

    /// <returns><c>KEY=VALUE,…</c>; null if the pod has no lasting label.</returns>
    public static string? SelectorOf(IReadOnlyDictionary<string, string> labels)
    {
        var keys = s_identifying.FirstOrDefault(set => labels.ContainsKey(set[0]))?.Where(labels.ContainsKey)
            ?? labels.Keys.Where(key => !s_changing.Contains(key) && !key.StartsWith("batch.kubernetes.io/", StringComparison.Ordinal));
        return string.Join(',', keys.Order(StringComparer.Ordinal).Select(key => $"{key}={labels[key]}")) is { Length: > 0 } selector ? selector : null;
    }

    /// <summary>A CronJob appends the scheduled time, in minutes since 1970, to the names of its Jobs.</summary>
    [GeneratedRegex(@"(?<=.)-\d{8}$")]
    private static partial Regex CronJobSuffix();
}
