namespace Fabric.Diagnosis;

/// <summary>Reads the states of a node's Pods from its evidence journal.</summary>
internal static class PodStateReader
{
    /// <returns>Oldest first.</returns>
    public static IEnumerable<PodRecord> Read(JournalExcerpt excerpt) =>
        ((EvidenceState)excerpt.InitialState).Pods.Values.Concat(excerpt.Events.SelectMany(e => ((EvidenceRecorded)e.Event).Pods ?? [])).OrderBy(pod => pod.At);

    /// <summary>The pods that used the node's own network. They have no CNI attachment, so the node's journal lacks them.</summary>
    public static IEnumerable<(Period Period, string Name)> HostPods(JournalExcerpt excerpt, EvidenceQuery query)
    {
        var lifetimes = new PeriodLog<string, string>();
        foreach (var pod in Read(excerpt).Where(pod => pod.HostNetwork is not null && !(pod.At > query.Until)))
            lifetimes.Set(pod.Key, pod.At, pod.IsGone ? [] : [pod.Key]);
        return lifetimes.All.Where(pod => pod.Period.To > query.Since);
    }
}
