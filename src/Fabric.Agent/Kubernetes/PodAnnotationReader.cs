using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>
/// Reads pods' annotations for ADD, from the watch or with one request. A pod is attached even if the API server does not answer. Annotations that
/// had no effect for that reason are reported later.
/// </summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="onIgnored">Receives each pod whose attachment does not match its annotations.</param>
public sealed class PodAnnotationReader(
    IKubernetesApi api, IKnownPods pods, Action<PodRef, string> onIgnored, TimeProvider time, ILogger<PodAnnotationReader> log) : IAddStep
{
    /// <summary>How long an ADD waits for the annotations of a pod that the watch does not know.</summary>
    public static TimeSpan FetchTimeout { get; } = TimeSpan.FromSeconds(1);

    /// <summary>How many fetched pods are remembered, and how many that were attached without their annotations.</summary>
    private const int MaxCachedPods = 256;

    private readonly OrderedDictionary<(string, string), (PodRef Pod, CniConfiguration Configuration)> _podsWithUnreadAnnotations = [];
    private readonly OrderedDictionary<PodRef, PodSummary> _fetched = [];
    private string? _fault;

    /// <summary>Subscribes to the watch.</summary>
    public void Start() => pods.Changed += OnPodChanged;

    public async ValueTask<CniRequest> EnrichAsync(CniRequest request, CancellationToken cancellationToken) =>
        request.Args.Pod is { } pod
            && (request.Attachment!.Value.IfName.Value == PodAnnotations.PrimaryInterface || request.Configuration.Type == PodAnnotations.SecondaryType)
        ? request with { Annotations = await ReadAsync(pod, cancellationToken) }
        : request;

    public void OnAttached(CniRequest request)
    {
        if (request.Configuration.Annotations == AppliedAnnotations.Unread)
            OnAttachedWithoutAnnotations(request.Args.Pod!, request.Configuration);
    }

    /// <summary>
    /// The annotations of exactly this pod, or <see cref="PodAnnotations.Unread"/>. It returns at once for a known pod, otherwise within about a second. A pod
    /// that is gone has none.
    /// </summary>
    public ValueTask<PodAnnotations> ReadAsync(PodRef pod, CancellationToken cancellationToken) =>
        pods.Find(pod.Namespace, pod.Name) is { } cached && cached.IsFor(pod)
            ? new ValueTask<PodAnnotations>(cached.Annotations)
            : new ValueTask<PodAnnotations>(FetchAsync(pod, cancellationToken));

    /// <summary>The pod of an ADD in progress, from the watch or as it was fetched for that ADD; null if it could not be read.</summary>
    public PodSummary? Find(PodRef pod) => pods.Find(pod.Namespace, pod.Name) is { } cached && cached.IsFor(pod) ? cached : _fetched.GetValueOrDefault(pod);

    /// <summary>Called when a pod was attached without its annotations, because they could not be read.</summary>
    public void OnAttachedWithoutAnnotations(PodRef pod, CniConfiguration configuration)
    {
        _podsWithUnreadAnnotations.Remove((pod.Namespace, pod.Name));
        if (_podsWithUnreadAnnotations.Count == MaxCachedPods)
            _podsWithUnreadAnnotations.RemoveAt(0);
        _podsWithUnreadAnnotations.Add((pod.Namespace, pod.Name), (pod, configuration));
        // The watch may have reported the pod while it was being attached.
        if (pods.Find(pod.Namespace, pod.Name) is { } cached)
            OnPodChanged(cached);
    }

    private async Task<PodAnnotations> FetchAsync(PodRef pod, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(FetchTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            var found = PodSummary.Of(await api.GetAsync(PodObject.Resource, pod.Namespace, pod.Name, linked.Token));
            _fault = null;
            // With another uid, the pod of this ADD is gone, and the annotations are its successor's.
            return CacheFetched(pod, found.IsFor(pod) ? found : PodSummary.Placeholder(pod));
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            _fault = null;
            return CacheFetched(pod, PodSummary.Placeholder(pod));
        }
        catch (KubernetesException e)
        {
            return OnFetchFailed(pod, e.Message);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return OnFetchFailed(pod, $"no answer within {FetchTimeout.TotalSeconds:0} s");
        }
    }

    private PodAnnotations CacheFetched(PodRef pod, PodSummary summary)
    {
        if (!_fetched.Remove(pod) && _fetched.Count == MaxCachedPods)
            _fetched.RemoveAt(0);
        _fetched.Add(pod, summary);
        return summary.Annotations;
    }

    private PodAnnotations OnFetchFailed(PodRef pod, string reason)
    {
        _fetched.Remove(pod);
        if (_fault is null)
            log.LogWarning("pod {Pod} is attached without its annotations, and so are others until the Kubernetes API answers: {Reason}", pod, reason);
        _fault = reason;
        return PodAnnotations.Unread;
    }

    private void OnPodChanged(PodSummary changed)
    {
        var key = (changed.Namespace, changed.Name);
        if (_podsWithUnreadAnnotations.Count == 0 || !_podsWithUnreadAnnotations.TryGetValue(key, out var attached))
            return;
        _podsWithUnreadAnnotations.Remove(key);
        if (!changed.IsFor(attached.Pod))
            return;
        // Start from the plain configuration, to see what the annotations would have added to it.
        var plain = attached.Configuration with { Annotations = AppliedAnnotations.None };
        var (annotated, error) = AnnotatedConfiguration.Apply(plain, changed.Annotations, attached.Pod, CorrelationId.None);
        var secondaries = changed.Annotations.Interfaces;
        if (error is not null || annotated!.Annotations != AppliedAnnotations.None || secondaries is not null)
        {
            onIgnored(attached.Pod, "the Kubernetes API did not answer when this pod was attached, so its annotations "
                + $"{(secondaries is null ? "fabric.cni.dev/…" : secondaries.Key)} had no effect{(error is null ? "" : $" (and {error.Message})")}; "
                + "recreate the pod to apply them");
        }
    }
}
