using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>The labels of this node's pods and of namespaces, from the Kubernetes API. Lives on the event loop.</summary>
/// <remarks>The API is not queried until labels are needed. The pods come from the agent's existing watch.</remarks>
public sealed class PodLabels(IKubernetesApi api, KnownPods knownPods, KnownNamespaces namespaces, TimeProvider time) : IPodLabels
{
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(5);

    /// <summary>The last known version of each needed pod. A sandbox can outlive its Pod, and must keep its egress IP.</summary>
    private readonly Dictionary<PodRef, PodSummary> _lastKnown = [];

    private readonly ChangeSignal _neededChanged = new();
    private ImmutableHashSet<PodRef> _needed = [];

    /// <summary>Sets the pods whose labels are needed.</summary>
    public void SetNeededPods(ImmutableArray<PodRef> pods)
    {
        if (_needed.SetEquals(pods))
            return;
        _needed = [.. pods];
        foreach (var gone in _lastKnown.Keys.Where(p => !_needed.Contains(p)).ToList())
            _lastKnown.Remove(gone);
        namespaces.Start();
        _neededChanged.Raise();
    }

    /// <summary>Whether the labels of all these pods are known.</summary>
    public bool HasLabelsFor(ImmutableArray<PodRef> pods) => pods.IsEmpty || namespaces.IsCacheSynced && pods.All(p => Find(p) is not null);

    (ImmutableSortedDictionary<string, string> Pod, ImmutableSortedDictionary<string, string> Namespace)? IPodLabels.LabelsOf(PodRef pod)
    {
        return namespaces.IsCacheSynced && Find(pod)?.PolicyInfo is { } seen
            ? (seen.Labels, namespaces.LabelsOf(pod.Namespace) ?? NamespaceLabels.Of(pod.Namespace))
            : null;
    }

    /// <summary>Watches the labels, once they are needed, until cancelled.</summary>
    /// <param name="changed">Called when labels may have become known or changed.</param>
    public async Task RunAsync(Action changed, CancellationToken cancellationToken)
    {
        knownPods.Changed += OnPodChanged;
        try
        {
            await TaskGroup.RunAsync(token => [namespaces.Changed.SubscribeAsync(changed, token), FetchAsync(changed, token)], cancellationToken);
        }
        finally
        {
            knownPods.Changed -= OnPodChanged;
        }

        void OnPodChanged(PodSummary summary) => changed();
    }

    private PodSummary? Find(PodRef pod)
    {
        if (knownPods.Find(pod.Namespace, pod.Name) is { } watched && watched.IsFor(pod))
            _lastKnown[pod] = watched;
        return _lastKnown.GetValueOrDefault(pod);
    }

    /// <summary>Fetches the pods that the watch does not deliver, until they are known. A container may have no Pod.</summary>
    private async Task FetchAsync(Action changed, CancellationToken cancellationToken)
    {
        var backoff = new Backoff(MaxBackoff);
        while (true)
        {
            var (neededVersion, cacheVersion) = (_neededChanged.Count, knownPods.CacheChanged.Count);
            if (knownPods.All is null)
            {
                await knownPods.CacheChanged.WaitAsync(cacheVersion, cancellationToken);
                continue;
            }
            var unknown = _needed.Where(p => Find(p) is null).ToList();
            if (unknown.Count == 0)
            {
                await _neededChanged.WaitAsync(neededVersion, cancellationToken);
                continue;
            }
            TimeSpan wait;
            try
            {
                foreach (var pod in unknown)
                    _lastKnown[pod] = await FetchAsync(pod, cancellationToken);
                wait = backoff.Reset();
            }
            catch (KubernetesException)
            {
                wait = backoff.Next();
            }
            changed();
            await Task.Delay(wait, time, cancellationToken);
        }
    }

    /// <returns>A summary without labels if the container has no Pod object.</returns>
    private async Task<PodSummary> FetchAsync(PodRef pod, CancellationToken cancellationToken)
    {
        try
        {
            var summary = PodSummary.Of(await api.GetAsync(PodObject.Resource, pod.Namespace, pod.Name, cancellationToken));
            return summary.IsFor(pod) ? summary : PodSummary.Placeholder(pod);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return PodSummary.Placeholder(pod);
        }
    }
}
