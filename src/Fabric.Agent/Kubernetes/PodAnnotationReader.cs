using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>
/// Reads pods' annotations for ADD, from the watch or with one request. A pod whose annotations are unknown waits, because they may ask for an isolated
/// network. Only a static pod is attached without them, and annotations that had no effect on it are reported later.
/// </summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="onIgnored">Receives each pod whose attachment does not match its annotations.</param>
public sealed class PodAnnotationReader(
    IKubernetesApi api, IKnownPods pods, Action<PodRef, string> onIgnored, TimeProvider time, ILogger<PodAnnotationReader> log) : IAddStep
{
    /// <summary>How long an ADD waits for the API server if its pod can also start without it.</summary>
    public static TimeSpan FetchTimeout { get; } = TimeSpan.FromSeconds(1);

    /// <summary>The same for any other pod. The kubelet takes about as long to repeat a refused ADD.</summary>
    public static TimeSpan RequiredFetchTimeout { get; } = TimeSpan.FromSeconds(10);

    /// <summary>How many fetched pods are remembered, and how many that were attached without their annotations.</summary>
    private const int MaxCachedPods = 256;

    private readonly OrderedDictionary<(string, string), (PodRef Pod, CniConfiguration Configuration)> _podsWithUnreadAnnotations = [];
    private readonly OrderedDictionary<PodRef, PodSummary> _fetched = [];
    private string? _fault;

    /// <summary>The annotations that a pod had when an earlier agent saw it, by its uid; null for an unknown pod.</summary>
    public Func<string, PodAnnotations?> FindStored { get; init; } = _ => null;

    /// <summary>Whether an attachment exists. A repeated ADD keeps the annotations of the first.</summary>
    public Func<AttachmentId, bool> IsAttached { get; init; } = _ => false;

    /// <summary>Subscribes to the watch.</summary>
    public void Start() => pods.Changed += OnPodChanged;

    public async ValueTask<CniRequest> EnrichAsync(CniRequest request, CancellationToken cancellationToken)
    {
        if (request.Args.Pod is not { } pod)
            return request;
        var usesAnnotations = request.Attachment!.Value.IfName.Value == PodAnnotations.PrimaryInterface
            || request.Configuration.Type == PodAnnotations.SecondaryType;
        var annotations = usesAnnotations ? await ReadAsync(pod, cancellationToken) : request.Annotations;
        return request with { Annotations = annotations, PodCreated = Find(pod)?.CreatedAt ?? FindStored(pod.Uid)?.PodCreated ?? time.GetUtcNow() };
    }

    public ValueTask<CniError?> PrepareAsync(CniRequest request, CancellationToken cancellationToken)
    {
        if (request is not { Annotations.IsUnread: true, Args.Pod: { } pod } || IsStatic(pod) || IsAttached(request.Attachment!.Value))
            return default;
        return new(CniErrors.TryAgainLater(
            $"the annotations of pod {pod} may choose its network, and can't be read from the Kubernetes API: {_fault ?? "no answer"}", request.Correlation));
    }

    public void OnAttached(CniRequest request)
    {
        if (request.Configuration.Annotations == AppliedAnnotations.Unread)
            OnAttachedWithoutAnnotations(request.Args.Pod!, request.Configuration);
    }

    /// <summary>
    /// The annotations of exactly this pod, or <see cref="PodAnnotations.Unread"/>. It returns at once for a pod of the watch. A pod that is gone has
    /// none.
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

    /// <summary>The kubelet derives a static pod's uid from a hash of its manifest. The API server's uids are UUIDs with hyphens.</summary>
    private static bool IsStatic(PodRef pod) => Guid.TryParseExact(pod.Uid, "N", out _);

    private async Task<PodAnnotations> FetchAsync(PodRef pod, CancellationToken cancellationToken)
    {
        var timeout = IsStatic(pod) || FindStored(pod.Uid) is not null ? FetchTimeout : RequiredFetchTimeout;
        using var deadline = new CancellationTokenSource(timeout, time);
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
            return OnFetchFailed(pod, $"no answer within {timeout.TotalSeconds:0} s");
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
            log.LogWarning("the annotations of pod {Pod} can't be read, so new pods wait until the Kubernetes API answers: {Reason}", pod, reason);
        _fault = reason;
        // The watch may have delivered the pod meanwhile.
        return Find(pod)?.Annotations ?? FindStored(pod.Uid) ?? PodAnnotations.Unread;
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
