using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Finds the labels of a pod that is being attached. While its policies are unknown the pod is closed: only its own node can reach it.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="hear">Receives a change to this node's policies, with its reason.</param>
/// <param name="report">Receives each closed pod, with a human-readable message.</param>
internal sealed class PolicyAdmission(
    IKubernetesApi api, OwnPods own, PolicyObjects objects, SliceWriter<PolicyState, PoliciesChanged> journal, Action<string, Action<NodePolicies>> hear,
    Action<PodRef, string> report, TimeProvider time, ILogger<PolicyAdmission> log)
{
    /// <summary>How long an ADD waits to learn which policies select its pod.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Raised when new information may be available.</summary>
    private readonly ChangeSignal _changed = new();

    /// <summary>Pods whose ADD arrived before all policies were known, by <see cref="PodPolicies.Key"/>.</summary>
    private readonly SortedDictionary<string, PodRef> _early = new(StringComparer.Ordinal);

    /// <summary>The pods that each policy selects.</summary>
    private readonly Dictionary<PolicyRef, PodScope> _subjects = [];

    private readonly Dictionary<string, ImmutableSortedDictionary<string, string>> _namespaces = new(StringComparer.Ordinal);

    /// <summary>Whether a pod was closed since the API last answered a pod request.</summary>
    private bool _isClosing;

    /// <summary>Whether all policies, namespaces and pods of the node have been read once.</summary>
    public bool IsKnown { get; private set; }

    /// <summary>
    /// An agent with the RBAC roles of a release without policy support behaves like that release, and reports this. An agent that has read the policies
    /// once keeps enforcing them.
    /// </summary>
    public bool IsWithoutRights => !journal.State.AreRead && objects.AreForbidden;

    /// <summary>Completes once the pod's labels are known or do not matter, or the pod is closed.</summary>
    public async ValueTask AdmitAsync(PodRef pod, CancellationToken cancellationToken)
    {
        // The decision for an attached pod also applies to its additional interfaces, and to a repeated ADD.
        if (own.IsAttached(pod) || IsKnown && own.Knows(pod))
            return;
        if (!MaySelect(pod.Namespace))
            AssumeNoLabels(pod);
        else if (await LookUpAsync(pod, cancellationToken) is { } why)
            Close(pod, why);
    }

    /// <summary>Called when new information may be available.</summary>
    public void Recheck() => _changed.Raise();

    public void Know()
    {
        IsKnown = true;
        _early.Clear();
    }

    public void SetSubject(PolicyRef policy, PodScope? subject)
    {
        _subjects.Remove(policy);
        if (subject is not null)
            _subjects[policy] = subject;
    }

    public void SetNamespace(string ns, ImmutableSortedDictionary<string, string>? labels)
    {
        _namespaces.Remove(ns);
        if (labels is not null)
            _namespaces[ns] = labels;
    }

    public void Forget(string ns, string name) => _early.Remove(PodPolicies.KeyOf(ns, name, null));

    /// <summary>A change with only the closed pods. Everything else in the journal stays in effect until it can be compared.</summary>
    public PoliciesChanged ChangeWhileUnknown(PolicyState state)
    {
        ImmutableArray<PodPolicies> closed =
        [
            .. _early.Where(p => state.Pods.GetValueOrDefault(p.Key) is not { IsClosed: true })
                .Select(p => new PodPolicies(p.Value.Namespace, p.Value.Name, null, IsClosed: true, IsIngressIsolated: true, IsEgressIsolated: true, [])),
        ];
        return new PoliciesChanged(UnknownPoliciesReason(string.Join(", ", closed.Select(p => p.Key))), [], [], [], [], closed, []);
    }

    /// <summary>Whether a policy may select a pod in the namespace, regardless of the pod's labels. Uses the last known state.</summary>
    private bool MaySelect(string ns) => IsKnown
        ? _subjects.Values.Any(s => s.Namespace is { } only ? only == ns
            : !_namespaces.TryGetValue(ns, out var labels) || s.Namespaces.Matches(NamespaceLabels.Of(ns, labels)))
        : !journal.State.AreRead || journal.State.AnyExist;

    /// <summary>Treats the pod as unlabelled until its labels are known, because no policy depends on them.</summary>
    private void AssumeNoLabels(PodRef pod)
    {
        if (!own.Knows(pod))
            own.Expect(pod, PodSummary.Without(pod), isGuess: true);
    }

    /// <returns>Null once the pod's labels and all policies are known; else why they are not.</returns>
    private async Task<string?> LookUpAsync(PodRef pod, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(LookupTimeout, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            while (!IsKnown)
            {
                await _changed.WaitAsync(_changed.Count, ended.Token);
                if (IsWithoutRights)
                    return null;
            }
            if (!own.Knows(pod))
                own.Expect(pod, await FetchPodAsync(pod, ended.Token));
            return null;
        }
        catch (KubernetesException e)
        {
            return e.Message;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return $"the Kubernetes API has not answered within {LookupTimeout.TotalSeconds:0} s";
        }
    }

    /// <summary>Gets a pod that is missing from the watch directly from the API.</summary>
    /// <remarks>
    /// A container may have no Pod, because the Pod was deleted or never existed. It is then evaluated as a pod without labels, because policies select
    /// Pods.
    /// </remarks>
    /// <exception cref="KubernetesException">The API does not respond.</exception>
    private async Task<PodSummary> FetchPodAsync(PodRef pod, CancellationToken cancellationToken)
    {
        PodSummary? summary = null;
        try
        {
            summary = PodSummary.Of(await api.GetAsync(PodObject.Resource, pod.Namespace, pod.Name, cancellationToken));
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            // The Pod does not exist.
        }
        _isClosing = false;
        return summary?.IsFor(pod) == true ? summary : PodSummary.Without(pod);
    }

    private void Close(PodRef pod, string why)
    {
        if (!IsKnown)
            _early[PodPolicies.KeyOf(pod.Namespace, pod.Name, null)] = pod;
        var isNew = !own.Knows(pod);
        if (isNew)
            own.Expect(pod, null);
        hear(UnknownPoliciesReason($"{pod}"), policies =>
        {
            if (isNew)
                policies.Close(pod.Namespace, pod.Name);
        });
        var text = $"it is not known which policies select this pod, so only its own node reaches it until the Kubernetes API answers: {why}";
        if (!_isClosing)
            log.LogWarning("traffic of pod {Pod} and of other new pods is blocked until the Kubernetes API answers: {Reason}", pod, text);
        _isClosing = true;
        report(pod, text);
    }

    private static string UnknownPoliciesReason(string pods) => $"it is not known which policies select pod {pods}";

    /// <summary>
    /// Requests attached pods with unknown labels until the labels are known. The watch usually delivers them first, but it never reports a container
    /// without a Pod.
    /// </summary>
    public async Task AskForUnknownAsync(KnownPods known, Action learned, CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromSeconds(5));
        while (true)
        {
            var seen = known.Synced.Count;
            if (known.All is null)
            {
                await known.Synced.WaitAsync(seen, cancellationToken);
                continue;
            }
            own.RemoveNeverAttached();
            TimeSpan wait;
            try
            {
                foreach (var pod in own.Unknown.ToList())
                    own.Learn(pod, await FetchPodAsync(pod, cancellationToken));
                wait = backoff.Reset();
            }
            catch (KubernetesException)
            {
                wait = backoff.Next();
            }
            learned();
            await Task.Delay(wait, time, cancellationToken);
        }
    }
}
