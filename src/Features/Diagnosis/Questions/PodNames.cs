using System.Text.RegularExpressions;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Infers a pod's workload from its generated name. Every journal has pod names, including those of deleted pods.</summary>
internal static partial class PodNames
{
    /// <summary>A longer prefix is cut to this length before five random characters are appended.</summary>
    private const int MaxPrefix = 58, Suffix = 5;

    public static bool BelongsTo(string pod, EndKind kind, string workload)
    {
        var prefix = $"{workload}-";
        if (kind != EndKind.StatefulSet && pod.Length == MaxPrefix + Suffix && Math.Min(MaxPrefix, prefix.Length) is var kept
            && pod.StartsWith(prefix[..kept], StringComparison.Ordinal) && Truncated().IsMatch(pod.AsSpan(kept)))
            return true;
        return pod.StartsWith(prefix, StringComparison.Ordinal) && Workloads.PodSuffix().Match(pod, workload.Length) is { Success: true } end
            && end.Index == workload.Length && kind switch
            {
                EndKind.Deployment => end.Groups["hash"].Success,
                EndKind.StatefulSet => pod.AsSpan(prefix.Length).IndexOfAnyExceptInRange('0', '9') < 0,
                EndKind.CronJob => end.Groups["time"].Success,
                EndKind.Job => end.Groups["plain"].Success || end.Groups["index"].Success,
                EndKind.DaemonSet or EndKind.ReplicaSet => end.Groups["plain"].Success,
                _ => true,
            };
    }

    [GeneratedRegex($@"\A({Workloads.Generated}|\d){{5,15}}\z", RegexOptions.ExplicitCapture)]
    private static partial Regex Truncated();
}
