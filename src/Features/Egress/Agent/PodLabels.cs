using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>The labels of this node's pods and of namespaces, from the Kubernetes API. Lives on the event loop.</summary>
/// <remarks>The API is not queried until labels are needed. The pods come from the agent's existing watch.</remarks>
public sealed class PodLabels(IKubernetesApi api, KnownPods known, KnownNamespaces namespaces, TimeProvider time) : IPodLabels
{
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);

    /// <summary>The last known version of each needed pod. A sandbox can outlive its Pod, and must keep its egress IP.</summary>
    private readonly Dictionary<PodRef, PodSummary> _lastKnown = [];

    private readonly ChangeSignal _needs = new();
    private ImmutableHashSet<PodRef> _needed = [];

    /// <summary>Sets the pods whose labels are needed.</summary>
    public void Need(ImmutableArray<PodRef> pods)
    {
        if (_needed.SetEquals(pods))
            return;
        _needed = [.. pods];
        foreach (var gone in _lastKnown.Keys.Where(p => !_needed.Contains(p)).ToList())
            _lastKnown.Remove(gone);
        namespaces.Start();
        _needs.Raise();
    }

    /// <summary>Whether the labels of all these pods are known.</summary>
    public bool Know(ImmutableArray<PodRef> pods) => pods.IsEmpty || namespaces.AreListed && pods.All(p => Find(p) is not null);

    (ImmutableSortedDictionary<string, string> Pod, ImmutableSortedDictionary<string, string> Namespace)? IPodLabels.Of(PodRef pod)
    {
        return namespaces.AreListed && Find(pod)?.Seen is { } seen
            ? (seen.Labels, namespaces.LabelsOf(pod.Namespace) ?? NamespaceLabels.Of(pod.Namespace))
            : null;
    }

    /// <summary>Watches the labels, once they are needed, until cancelled.</summary>
    /// <param name="changed">Called when labels may have become known or changed.</param>
    public async Task RunAsync(Action changed, CancellationToken cancellationToken)
    {
        known.Changed += OnPodChanged;
        try
        {
            await TaskGroup.RunAsync(token => [namespaces.Changed.SubscribeAsync(changed, token), FetchAsync(changed, token)], cancellationToken);
        }
        finally
        {
            known.Changed -= OnPodChanged;
        }

        void OnPodChanged(PodSummary summary) => changed();
    }

    private PodSummary? Find(PodRef pod)
    {
        if (known.Find(pod.Namespace, pod.Name) is { } watched && watched.IsFor(pod))
            _lastKnown[pod] = watched;
        return _lastKnown.GetValueOrDefault(pod);
    }

    /// <summary>Fetches the pods that the watch does not deliver, until they are known. A container may have no Pod.</summary>
    private async Task FetchAsync(Action changed, CancellationToken cancellationToken)
    {
        var backoff = new Backoff(MaxPause);
        while (true)
        {
            var (seen, synced) = (_needs.Count, known.Synced.Count);
            if (known.All is null)
            {
                await known.Synced.WaitAsync(synced, cancellationToken);
                continue;
            }
            var unknown = _needed.Where(p => Find(p) is null).ToList();
            if (unknown.Count == 0)
            {
                await _needs.WaitAsync(seen, cancellationToken);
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
            return summary.IsFor(pod) ? summary : PodSummary.Without(pod);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return PodSummary.Without(pod);
        }
    }
}
