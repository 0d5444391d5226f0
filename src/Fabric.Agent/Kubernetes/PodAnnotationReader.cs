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
/// <param name="ignored">Receives each pod whose attachment does not match its annotations.</param>
public sealed class PodAnnotationReader(
    IKubernetesApi api, IKnownPods pods, Action<PodRef, string> ignored, TimeProvider time, ILogger<PodAnnotationReader> log) : IAddStep
{
    /// <summary>How long an ADD waits for the annotations of a pod that the watch does not know.</summary>
    public static TimeSpan AskWithin { get; } = TimeSpan.FromSeconds(1);

    /// <summary>How many fetched pods are remembered, and how many that were attached without their annotations.</summary>
    private const int MaxRemembered = 256;

    private readonly OrderedDictionary<(string, string), (PodRef Pod, CniConfiguration Configuration)> _unread = [];
    private readonly OrderedDictionary<PodRef, PodSummary> _fetched = [];
    private string? _fault;

    /// <summary>Subscribes to the watch.</summary>
    public void Start() => pods.Changed += OnPodChanged;

    public async ValueTask<CniRequest> CompleteAsync(CniRequest request, CancellationToken cancellationToken) =>
        request.Args.Pod is { } pod
            && (request.Attachment!.Value.IfName.Value == PodAnnotations.Interface || request.Configuration.Type == PodAnnotations.SecondaryType)
        ? request with { Annotations = await ReadAsync(pod, cancellationToken) }
        : request;

    public void Attached(CniRequest request)
    {
        if (request.Configuration.Annotations == AnnotationUse.Unread)
            AttachedUnread(request.Args.Pod!, request.Configuration);
    }

    /// <summary>
    /// The annotations of exactly this pod, or <see cref="PodAnnotations.Unread"/>. It returns at once for a known pod, otherwise within about a second. A pod
    /// that is gone has none.
    /// </summary>
    public ValueTask<PodAnnotations> ReadAsync(PodRef pod, CancellationToken cancellationToken) =>
        pods.Find(pod.Namespace, pod.Name) is { } known && known.IsFor(pod)
            ? new ValueTask<PodAnnotations>(known.Annotations)
            : new ValueTask<PodAnnotations>(FetchAsync(pod, cancellationToken));

    /// <summary>The pod of an ADD in progress, from the watch or as it was fetched for that ADD; null if it could not be read.</summary>
    public PodSummary? Find(PodRef pod) => pods.Find(pod.Namespace, pod.Name) is { } known && known.IsFor(pod) ? known : _fetched.GetValueOrDefault(pod);

    /// <summary>Called when a pod was attached without its annotations, because they could not be read.</summary>
    public void AttachedUnread(PodRef pod, CniConfiguration configuration)
    {
        _unread.Remove((pod.Namespace, pod.Name));
        if (_unread.Count == MaxRemembered)
            _unread.RemoveAt(0);
        _unread.Add((pod.Namespace, pod.Name), (pod, configuration));
        // The watch may have reported the pod while it was being attached.
        if (pods.Find(pod.Namespace, pod.Name) is { } known)
            OnPodChanged(known);
    }

    private async Task<PodAnnotations> FetchAsync(PodRef pod, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(AskWithin, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            var found = PodSummary.Of(await api.GetAsync(PodObject.Resource, pod.Namespace, pod.Name, linked.Token));
            _fault = null;
            // With another uid, the pod of this ADD is gone, and the annotations are its successor's.
            return Fetched(pod, found.IsFor(pod) ? found : PodSummary.Without(pod));
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            _fault = null;
            return Fetched(pod, PodSummary.Without(pod));
        }
        catch (KubernetesException e)
        {
            return Unread(pod, e.Message);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return Unread(pod, $"no answer within {AskWithin.TotalSeconds:0} s");
        }
    }

    private PodAnnotations Fetched(PodRef pod, PodSummary summary)
    {
        if (!_fetched.Remove(pod) && _fetched.Count == MaxRemembered)
            _fetched.RemoveAt(0);
        _fetched.Add(pod, summary);
        return summary.Annotations;
    }

    private PodAnnotations Unread(PodRef pod, string reason)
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
        if (_unread.Count == 0 || !_unread.TryGetValue(key, out var attached))
            return;
        _unread.Remove(key);
        if (!changed.IsFor(attached.Pod))
            return;
        // Start from the plain configuration, to see what the annotations would have added to it.
        var plain = attached.Configuration with { Annotations = AnnotationUse.None };
        var (wanted, error) = AnnotatedConfiguration.Of(plain, changed.Annotations, attached.Pod, CorrelationId.None);
        var further = changed.Annotations.Interfaces;
        if (error is not null || wanted!.Annotations != AnnotationUse.None || further is not null)
        {
            ignored(attached.Pod, "the Kubernetes API did not answer when this pod was attached, so its annotations "
                + $"{(further is null ? "fabric.cni.dev/…" : further.Key)} had no effect{(error is null ? "" : $" (and {error.Message})")}; "
                + "recreate the pod to apply them");
        }
    }
}
