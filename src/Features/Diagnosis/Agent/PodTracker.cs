using Fabric.Kubernetes;

namespace Fabric.Diagnosis.Agent;

/// <summary>Tracks the readiness, restarts and termination of this node's Pods. Lives on the event loop.</summary>
/// <param name="hasSynced">Whether all Pods of the node have been received.</param>
internal sealed class PodTracker(Action changed, Func<bool> hasSynced, TimeProvider time)
{
    private const int MaxPending = 4096;

    private readonly Dictionary<string, PodRecord> _current = [];
    private readonly List<PodRecord> _pending = [];

    public void Received(PodObject pod) => Set(PodRecords.Of(pod, time.GetUtcNow()));

    public PodRecord? Find(string key) => _current.GetValueOrDefault(key);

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
