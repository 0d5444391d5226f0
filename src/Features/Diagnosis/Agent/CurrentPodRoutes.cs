using System.Collections.Immutable;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis.Agent;

/// <summary>The admin routes that ask the Kubernetes API about pods that no node has a record of.</summary>
/// <param name="api">Null without Kubernetes.</param>
internal sealed class CurrentPodRoutes(EventLoop loop, TimeProvider time, IKubernetesApi? api = null) : IAdminRoutes
{
    private const int PageSize = 500, MaxPods = 8, MaxSimilarPods = 2, MaxMessageLength = 400;

    public IEnumerable<AdminRoute> Routes =>
    [
        Serve(EvidenceRoutes.CurrentPodsPath, EvidenceResultJson.Default.PodList, ListAsync, "namespace"),
        Serve(EvidenceRoutes.SelectedPodsPath, EvidenceResultJson.Default.SelectedPods, SelectAsync, "namespace", "selector"),
    ];

    private static string? Shorten(string? message) => message?.Length > MaxMessageLength ? $"{message[..MaxMessageLength]}…" : message;

    private static NodeName? NodeOf(PodObject pod) => NodeName.TryParse(pod.Spec?.NodeName, null, out var node) ? node : null;

    private AdminRoute Serve<T>(string path, JsonTypeInfo<T> json, Func<string, AdminRequest, Task<T>> read, params ImmutableArray<string> parameters) =>
        new(path, async request =>
        {
            if (request["namespace"] is not { } ns || !ns.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '-'))
                throw new AdminException(400, "namespace must be a valid namespace name", "namespace", request["namespace"]);
            try
            {
                await request.WriteAsync(await loop.RunAsync(() => read(ns, request)), json);
            }
            catch (KubernetesException e)
            {
                throw new AdminException(503, e.Message);
            }
        }, parameters);

    private IAsyncEnumerable<T> ReadAllAsync<T>(ResourceKind<T> kind, string ns, AdminRequest request)
        where T : class, IApiObject => api?.ListAllAsync(kind, new ObjectQuery(ns), PageSize, request.Aborted) ?? AsyncEnumerable.Empty<T>();

    private async Task<PodList> ListAsync(string ns, AdminRequest request)
    {
        var pods = new List<ConnectionEnd>();
        await foreach (var pod in ReadAllAsync(PodObject.Resource, ns, request))
        {
            if (PodInfoReader.IsTerminated(pod))
                continue;
            var addresses = (pod.Status?.PodIPs ?? []).Select(ip => IpAddress.ParseOrNull(ip.Ip));
            pods.Add(new ConnectionEnd(NodeOf(pod), $"{ObjectKey.Of(pod)}", [.. addresses.OfType<IpAddress>()],
                Period.Since(pod.Metadata.CreationTimestamp ?? DateTimeOffset.MinValue)));
        }
        return new PodList([.. pods]);
    }

    private async Task<SelectedPods> SelectAsync(string ns, AdminRequest request)
    {
        var selector = Workloads.ParseSelector(request["selector"]);
        var (selected, similar, workloads) = (new List<CurrentPod>(), new List<(CurrentPod Pod, int Score)>(), new List<CurrentWorkload>());
        await foreach (var pod in ReadAllAsync(PodObject.Resource, ns, request))
        {
            // A chart's upgrade may give a label a longer or a shorter value.
            var score = selector.Sum(label => pod.Metadata.Labels?.GetValueOrDefault(label.Key) is not { Length: > 0 } value ? 0 : value == label.Value ? 2
                : value.Contains(label.Value, StringComparison.OrdinalIgnoreCase) || label.Value.Contains(value, StringComparison.OrdinalIgnoreCase) ? 1 : 0);
            if (PodInfoReader.IsTerminated(pod) || pod.Metadata.DeletionTimestamp is not null)
                continue;
            if (score == 2 * selector.Count && selected.Count < MaxPods)
                selected.Add(Describe(pod, selector, isSelected: true));
            else if (score > 0 && selected.Count == 0 && similar.Count < PageSize)
                similar.Add((Describe(pod, selector, isSelected: false), score));
        }
        foreach (var kind in selected.Count > 0 ? [] : new[] { WorkloadObject.Deployments, WorkloadObject.StatefulSets })
        {
            await foreach (var workload in ReadAllAsync(kind, ns, request))
            {
                var failure = workload.Status?.Conditions?.FirstOrDefault(condition => condition is { Type: "ReplicaFailure", Status: "True" });
                if (CountMatches(workload.Spec?.Template?.Metadata) == selector.Count && workloads.Count < MaxPods)
                    workloads.Add(new CurrentWorkload(kind.Kind, workload.Metadata.Name ?? "", workload.Spec?.Replicas ?? 1, Shorten(failure?.Message)));
            }
        }
        var closest = similar.OrderByDescending(pod => pod.Score).Select(pod => pod.Pod).DistinctBy(pod => pod.Labels).Take(MaxSimilarPods);
        return new SelectedPods([.. selected.Count > 0 ? selected : closest], [.. workloads]);

        int CountMatches(ObjectMeta? metadata) => selector.Count(label => metadata?.Labels?.GetValueOrDefault(label.Key) == label.Value);
    }

    private CurrentPod Describe(PodObject pod, ImmutableSortedDictionary<string, string> selector, bool isSelected)
    {
        var labels = (pod.Metadata.Labels?.AsEnumerable() ?? []).Where(label => selector.ContainsKey(label.Key)).Select(label => $"{label.Key}={label.Value}");
        var unschedulable = pod.Status?.Conditions?.FirstOrDefault(condition => condition is { Type: "PodScheduled", Status: "False" })?.Message;
        return new CurrentPod(PodRecords.Of(pod, time.GetUtcNow()), NodeOf(pod), isSelected, string.Join(',', labels), Shorten(unschedulable));
    }
}
