using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Fabric.CommandLine;
using Fabric.Kubernetes.Pods;

namespace Fabric.Policy;

/// <summary>Derives a pod's workload from the labels that Kubernetes' controllers give their pods.</summary>
public static partial class Workloads
{
    /// <summary>Sets of labels that commonly identify a workload. The first set whose first label the pod has is used.</summary>
    private static readonly string[][] s_identityLabels =
    [
        ["app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/component"],
        ["app", "component", "tier", "role"],
        ["k8s-app"],
    ];

    /// <summary>Labels that differ between the pods or the versions of one workload.</summary>
    private static readonly HashSet<string> s_volatileLabels = new(StringComparer.Ordinal)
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

    /// <summary>A pod's name without its generated suffix, for pods whose labels are unknown or hidden.</summary>
    public static string FromPodName(string pod) => PodNames.PodSuffix().Replace(pod, "");

    /// <returns><c>KEY=VALUE,…</c>; null if the pod has no stable label.</returns>
    public static string? SelectorOf(IReadOnlyDictionary<string, string> labels)
    {
        var stable = labels.Where(label => label.Key != PodInfo.ServiceAccountKey && !IsPerRunLabel(label.Key, label.Value))
            .Select(label => label.Key).ToList();
        var keys = s_identityLabels.FirstOrDefault(set => stable.Contains(set[0]))?.Where(stable.Contains)
            ?? stable.Where(key => !s_volatileLabels.Contains(key));
        return string.Join(',', keys.Order(StringComparer.Ordinal).Select(key => $"{key}={labels[key]}")) is { Length: > 0 } selector ? selector : null;
    }

    /// <summary>Whether a label differs between the pods or the versions of one workload.</summary>
    public static bool IsVersionLabel(string key) => s_volatileLabels.Contains(key);

    /// <summary>Parses the output of <see cref="SelectorOf"/> into labels.</summary>
    public static ImmutableSortedDictionary<string, string> ParseSelector(string? selector) =>
        (selector ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries)
        .Select(label => label.Split('=', 2)).DistinctBy(pair => pair[0])
            .ToImmutableSortedDictionary(pair => pair[0], pair => pair[^1], StringComparer.Ordinal);

    /// <summary>Whether a label will differ in the next run, as those that Airflow, Argo, Tekton, Spark and CI systems generate.</summary>
    public static bool IsPerRunLabel(string key, string value) => PerRunKey().IsMatch(key) || GeneratedValue().IsMatch(value);

    [GeneratedRegex(@"^batch\.kubernetes\.io/|^workflows\.argoproj\.io/(workflow|completed)$|^airflow[-_]|[a-z](Run|UID|Generation)$"
        + @"|(?i:(^|[-_./])(uu?id|hash|digest|revision|timestamp|commit|sha|index|(run|build|job|exec|pipeline|try)[-_]?(id|number)))$")]
    private static partial Regex PerRunKey();

    /// <summary>A time, a date, a hash, or the random suffix of a generated name.</summary>
    [GeneratedRegex(@"\d{8}|\d{4}-\d\d-\d\d|(?<![a-z])(?=[a-f]*\d)[0-9a-f]{8,}(?![a-z])|-(?=[a-z]*\d)(?=\d*[a-z])[bcdfghjklmnpqrstvwxz24-9]{5}$")]
    private static partial Regex GeneratedValue();

    /// <summary>A CronJob appends the scheduled time, in minutes since 1970, to the names of its Jobs.</summary>
    [GeneratedRegex(@"(?<=.)-\d{8}$")]
    private static partial Regex CronJobSuffix();
}
