using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.CommandLine.Output;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>Finds label selectors that select a workload's future pods too, and no pod of another workload.</summary>
internal sealed class WorkloadSelectors
{
    private readonly Dictionary<(string? Namespace, string? Workload), string?> _stableLabels;
    private readonly ILookup<string?, WorkloadPod> _byNamespace;

    /// <param name="recorded">The named pods in flow records. They have only their identifying labels.</param>
    /// <param name="knownPods">Pods with all their labels, also those without traffic.</param>
    public WorkloadSelectors(IEnumerable<TrafficEnd> recorded, IEnumerable<RecordedPod> knownPods)
    {
        // A label that differs between the pods of one workload, such as role=primary, can't select all of them.
        var ends = recorded.Where(end => end.Namespace is not null).Distinct().ToList();
        _stableLabels = ends.GroupBy(end => (end.Namespace, end.Workload)).ToDictionary(same => same.Key, same => CommonLabels(same.Select(end => end.Labels)));
        _byNamespace = knownPods.Select(pod => CreatePod(pod.Namespace, pod.Name, Workloads.NameOf(pod.Name, pod.Labels), pod.Labels))
            .Concat(ends.Select(end => CreatePod(end.Namespace!, end.Pod!, end.Workload!, Workloads.ParseSelector(end.Labels))))
            .DistinctBy(pod => (pod.Namespace, pod.Name)).ToLookup(pod => (string?)pod.Namespace);
    }

    /// <returns><c>KEY=VALUE,…</c>; null if the pod's workload has no stable label.</returns>
    public string? LabelsOf(TrafficEnd pod) => _stableLabels.GetValueOrDefault((pod.Namespace, pod.Workload));

    public static JsonObject MatchLabels(string labels) => new()
    {
        ["matchLabels"] = new JsonObject(Workloads.ParseSelector(labels).Select(label => KeyValuePair.Create(label.Key, (JsonNode?)label.Value))),
    };

    /// <summary>Selects by labels, excluding other workloads that have the same labels.</summary>
    /// <param name="note">Receives a note for each workload that the labels alone would select by mistake.</param>
    public JsonObject Select(string ns, string labels, Action<string> note)
    {
        var required = Workloads.ParseSelector(labels);
        var matching = _byNamespace[ns].Where(pod => required.All(pod.Labels.Contains)).ToLookup(pod => pod.Identity == labels);
        var ownLabels = matching[true].SelectMany(pod => pod.Labels).ToHashSet();
        // Pods without a controller are named like their workload, and equal labels make them replicas.
        if (matching[true].Where(pod => pod.Workload != pod.Name).Select(pod => pod.Workload).Distinct().Order().ToArray() is { Length: > 1 } workloads)
            note($"{Humanize.List(workloads)} in namespace {ns} have the same labels {labels}, so each is allowed the traffic of all");
        var excluded = new List<KeyValuePair<string, string>>();
        foreach (var other in matching[false].DistinctBy(pod => (pod.Workload, pod.Identity)).OrderBy(pod => pod.Workload, StringComparer.Ordinal))
        {
            if (Workloads.ParseSelector(other.Identity).FirstOrDefault(label => !ownLabels.Contains(label)) is { Key: not null } unique)
            {
                excluded.Add(unique);
                note($"{ns}/{other.Workload} has the label {labels} too, and is excluded by {unique.Key}={unique.Value}; a new workload would not be");
            }
            else
            {
                note($"the selector {labels} also selects {ns}/{other.Workload}, and no stable label tells them apart: give each a label of its own");
            }
        }
        var selector = MatchLabels(labels);
        if (excluded.Count > 0)
        {
            selector["matchExpressions"] = new JsonArray([.. excluded.Distinct().GroupBy(label => label.Key, label => (JsonNode)label.Value)
                .Select(key => new JsonObject { ["key"] = key.Key, ["operator"] = "NotIn", ["values"] = new JsonArray([.. key]) })]);
        }
        return selector;
    }

    /// <summary>The stable labels that all selectors share.</summary>
    /// <remarks>Records from earlier versions may have labels specific to one run, and a pod's first records may have no labels.</remarks>
    private static string? CommonLabels(IEnumerable<string?> selectors) => string.Join(',', selectors.OfType<string>().DefaultIfEmpty("")
        .Select(selector => Workloads.ParseSelector(selector).AsEnumerable()).Aggregate((a, b) => a.Intersect(b))
        .Where(label => !Workloads.IsPerRunLabel(label.Key, label.Value)).Select(label => $"{label.Key}={label.Value}")) is { Length: > 0 } text ? text : null;

    private WorkloadPod CreatePod(string ns, string name, string workload, ImmutableSortedDictionary<string, string> labels) =>
        new(ns, name, workload, labels, _stableLabels.TryGetValue((ns, workload), out var identity) ? identity : Workloads.SelectorOf(labels));

    /// <param name="Identity">The labels that its own workload is selected by.</param>
    private sealed record WorkloadPod(string Namespace, string Name, string Workload, ImmutableSortedDictionary<string, string> Labels, string? Identity);
}
