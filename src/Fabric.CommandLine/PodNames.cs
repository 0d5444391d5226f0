using System.Text.RegularExpressions;

namespace Fabric.CommandLine;

/// <summary>Infers a pod's workload from its generated name. Every journal has pod names, including those of deleted pods.</summary>
public static partial class PodNames
{
    /// <summary>Kubernetes generates suffixes and hashes without vowels, so that they form no words.</summary>
    private const string SuffixAlphabet = "[bcdfghjklmnpqrstvwxz24-9]";

    /// <summary>Kubernetes truncates a generated name's prefix to 58 characters, and then appends five random ones.</summary>
    private const int MaxPrefixLength = 58, SuffixLength = 5;

    public static bool BelongsTo(string pod, EndpointKind kind, string workload)
    {
        var prefix = $"{workload}-";
        if (kind != EndpointKind.StatefulSet && pod.Length == MaxPrefixLength + SuffixLength && Math.Min(MaxPrefixLength, prefix.Length) is var kept
            && pod.StartsWith(prefix[..kept], StringComparison.Ordinal) && TruncatedSuffix().IsMatch(pod.AsSpan(kept)))
            return true;
        return pod.StartsWith(prefix, StringComparison.Ordinal) && PodSuffix().Match(pod, workload.Length) is { Success: true } end
            && end.Index == workload.Length && kind switch
            {
                EndpointKind.Deployment => end.Groups["hash"].Success,
                EndpointKind.StatefulSet => pod.AsSpan(prefix.Length).IndexOfAnyExceptInRange('0', '9') < 0,
                EndpointKind.CronJob => end.Groups["time"].Success,
                EndpointKind.Job => end.Groups["plain"].Success || end.Groups["index"].Success,
                EndpointKind.DaemonSet or EndpointKind.ReplicaSet => end.Groups["plain"].Success,
                _ => true,
            };
    }

    /// <summary>What a controller appends to a workload's name.</summary>
    [GeneratedRegex($@"-(((?<time>[23]\d{{7}}-(\d+-)?)|(?<hash>{SuffixAlphabet}{{6,10}}-)|(?<index>\d+-)|(?<plain>)){SuffixAlphabet}{{5}}|\d+)\z",
        RegexOptions.ExplicitCapture)]
    public static partial Regex PodSuffix();

    [GeneratedRegex($@"\A({SuffixAlphabet}|\d){{5,15}}\z", RegexOptions.ExplicitCapture)]
    private static partial Regex TruncatedSuffix();
}
