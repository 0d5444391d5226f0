using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Records the pods whose ADD this node refuses. The runtime repeats an ADD every few seconds. Lives on the event loop.</summary>
internal sealed class RefusalTracker(Action<RefusedPod> record, Func<PodRef, PodSummary?> find, TimeProvider time)
{
    private const int MaxPods = 256, MaxMessageLength = 400;

    private static readonly TimeSpan s_refreshInterval = TimeSpan.FromMinutes(2);

    private readonly List<RefusedPod> _recent = [];

    public void Refused(PodRef pod, string message)
    {
        var now = time.GetUtcNow();
        _recent.RemoveAll(refusal => (now - refusal.At).Duration() > s_refreshInterval);
        if (_recent.Count == MaxPods || _recent.Exists(refusal => (refusal.Namespace, refusal.Name) == (pod.Namespace, pod.Name)))
            return;
        var labels = find(pod)?.PolicyInfo?.Labels.Remove(PodInfo.ServiceAccountKey).Select(label => $"{label.Key}={label.Value}") ?? [];
        _recent.Add(new RefusedPod(now, pod.Namespace, pod.Name, string.Join(',', labels), message[..Math.Min(message.Length, MaxMessageLength)]));
        record(_recent[^1]);
    }
}
