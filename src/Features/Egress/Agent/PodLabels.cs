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
        known.Changed += Tell;
        try
        {
            await TaskGroup.RunAsync(term => [namespaces.Changed.SubscribeAsync(changed, term), AskAsync(changed, term)], cancellationToken);
        }
        finally
        {
            known.Changed -= Tell;
        }

        void Tell(PodSummary note) => changed();
    }

    private PodSummary? Find(PodRef pod)
    {
        if (known.Find(pod.Namespace, pod.Name) is { } watched && watched.IsFor(pod))
            _lastKnown[pod] = watched;
        return _lastKnown.GetValueOrDefault(pod);
    }

    /// <summary>Fetches the pods that the watch does not deliver, until they are known. A container may have no Pod.</summary>
    private async Task AskAsync(Action changed, CancellationToken cancellationToken)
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
                    _lastKnown[pod] = await AskAsync(pod, cancellationToken);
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

    /// <returns>A pod without labels if there is no such Pod: selectors are for Pods.</returns>
    private async Task<PodSummary> AskAsync(PodRef pod, CancellationToken cancellationToken)
    {
        try
        {
            var note = PodSummary.Of(await api.GetAsync(PodObject.Resource, pod.Namespace, pod.Name, cancellationToken));
            return note.IsFor(pod) ? note : PodSummary.Without(pod);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return PodSummary.Without(pod);
        }
    }
}
