using Fabric.Kubernetes.Pods;
using Fabric.Policy;

namespace Fabric.FlowRecords.Agent;

/// <summary>Decides when a pod is stored beside the flow records, so that what-if can evaluate it after it is gone. One thread at a time.</summary>
internal sealed class PodRecordBuffer
{
    private static readonly TimeSpan s_refreshInterval = TimeSpan.FromMinutes(1);

    private Dictionary<PodInfo, DateTimeOffset> _stored = new(ReferenceEqualityComparer.Instance);
    private Dictionary<string, RecordedPod> _pending = [];

    public void Observe(NodeSnapshot snapshot, DateTimeOffset now)
    {
        var stored = new Dictionary<PodInfo, DateTimeOffset>(_stored.Count, ReferenceEqualityComparer.Instance);
        foreach (var pod in snapshot.PolicyPods.Where(pod => !pod.Addresses.IsEmpty || !pod.Networks.IsEmpty))
        {
            if (!_stored.TryGetValue(pod, out var at) || (now - at).Duration() >= s_refreshInterval)
            {
                var end = pod.Addresses.IsEmpty ? null : snapshot.Pods.GetValueOrDefault((null, pod.Addresses[0]));
                var record = new RecordedPod(pod.Namespace, pod.Name, pod.Labels, pod.Addresses, pod.Networks,
                    [.. pod.Ports.Select(port => new RecordedPort(port.Name, port.Port))], now, at = now)
                {
                    Created = end?.Pod == pod.Name ? end.Created : null,
                };
                _pending[RecordedConnections.KeyOf(record)] = record;
            }
            stored[pod] = at;
        }
        _stored = stored;
    }

    /// <summary>The pods that are new, have changed, or were last stored a minute ago.</summary>
    public IReadOnlyCollection<RecordedPod> TakePending() => Interlocked.Exchange(ref _pending, []).Values;
}
