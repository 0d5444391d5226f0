using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>Describes a Pod's status.</summary>
internal static class PodText
{
    /// <returns>Empty if nothing is remarkable.</returns>
    public static string Describe(PodRecord pod)
    {
        string?[] facts =
        [
            pod.IsTerminating ? "terminating" : pod.IsUnready ? "not ready" : null,
            pod.Problem,
            pod.Restarts > 0 ? $"restarted {Count(pod.Restarts, "time")}" : null,
            pod.LastExit is { } exit ? $"its container {exit.Container} ended at {Time(exit.At)} ({exit.Reason}, code {exit.Code})" : null,
        ];
        return string.Join("; ", facts.OfType<string>());
    }

    /// <summary>Adds what the end of a Pod's container says about its cause.</summary>
    public static Finding WithExit(Finding finding, PodRecord pod, string fact)
    {
        var inference = pod.LastExit!.Reason == ContainerExit.OutOfMemory ? "The container needs more memory than its limit."
            : pod.LastExit.Code is 137 or 143 ? "The kubelet stopped the container, as it does when a liveness probe fails." : null;
        return (inference is null ? finding with { Evidence = finding.Evidence.Add(fact) } : finding.Infer(fact, inference)) with
        {
            Remedy = new Remedy("See why it ended:", $"kubectl logs --previous {KubectlArgs(pod.Key)} -c {ShellQuote(pod.LastExit.Container)}"),
        };
    }

    public static Remedy Events(string key) => new("See the pod's events:", $"kubectl describe pod {KubectlArgs(key)}");
}
