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
/// <param name="enqueueChange">Receives a change to this node's policies, with its reason.</param>
/// <param name="report">Receives each pod that is blocked ("closed") until its policies are known, with a human-readable message.</param>
internal sealed class PolicyAdmission(
    IKubernetesApi api, LocalPolicyPods localPods, PolicyObjects objects, EnforcedSlice<PolicyState, PoliciesChanged> journal,
    Action<ChangedObject, Action<NodePolicies>> enqueueChange,
    Action<PodRef, string> report, TimeProvider time, ILogger<PolicyAdmission> log)
{
    /// <summary>How long an ADD waits to learn which policies select its pod.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Raised when the policies may have been read, or found to be unreadable.</summary>
    private readonly ChangeSignal _changed = new();

    /// <summary>The pods that stay closed until all policies are known, with their networks. At first, those that the previous agent had closed.</summary>
    private readonly Dictionary<(string Namespace, string Name), ImmutableArray<NetworkName?>> _heldPods = journal.State.Pods.Values
        .Where(pod => pod.AwaitsPolicies).GroupBy(pod => (pod.Namespace, pod.Name), pod => pod.Network)
        .ToDictionary(pod => pod.Key, networks => networks.ToImmutableArray());

    /// <summary>The pods that each policy selects.</summary>
    private readonly Dictionary<PolicyRef, PodScope> _subjects = [];

    private readonly Dictionary<string, ImmutableSortedDictionary<string, string>> _namespaces = new(StringComparer.Ordinal);

    /// <summary>Whether the warning about closed pods was logged since the API last answered a pod request. It is logged once per outage.</summary>
    private bool _hasWarned;

    /// <summary>Whether all policies, namespaces and pods of the node have been read once.</summary>
    public bool HasSynced { get; private set; }

    private bool KnowsAllPolicies => HasSynced && objects.LastingFault is null;

    /// <summary>Completes once the pod's labels are known or do not matter, or the pod is closed.</summary>
    /// <param name="network">That of the interface; null: the default network.</param>
    public async ValueTask AdmitAsync(PodRef pod, NetworkName? network, CancellationToken cancellationToken)
    {
        // The decision for an attached pod also applies to its additional interfaces, and to a repeated ADD.
        if (localPods.IsAttached(pod))
        {
            if (_heldPods.ContainsKey((pod.Namespace, pod.Name)))
                Hold(pod, network);
            return;
        }
        if (KnowsAllPolicies && localPods.HasLabels(pod))
            return;
        if (objects.LastingFault is null && !MaySelect(pod.Namespace))
            AssumeNoLabels(pod);
        else if (await LookUpAsync(pod, cancellationToken) is { } reason)
            Close(pod, network, reason);
    }

    /// <summary>Wakes the ADDs that wait for the policies to be read, and opens the pods that were closed for lack of them.</summary>
    public void Recheck()
    {
        _changed.Raise();
        if (_heldPods.Count == 0 || !KnowsAllPolicies)
            return;
        foreach (var (ns, name) in _heldPods.Keys)
            enqueueChange(new($"the policies of pod {ns}/{name} are known", Namespace: ns, Pod: name), policies => policies.HoldPod(ns, name, []));
        _heldPods.Clear();
    }

    public void MarkSynced()
    {
        HasSynced = true;
        foreach (var ((ns, name), networks) in _heldPods)
            EnqueueHold(ns, name, networks);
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

    public void RemovePod(string ns, string name)
    {
        if (_heldPods.Remove((ns, name)))
            EnqueueHold(ns, name, []);
    }

    /// <summary>A change with only the closed pods. The other journalled policies stay in effect until all have been read from the API.</summary>
    public PoliciesChanged ClosedPodsChange(PolicyState state)
    {
        ImmutableArray<PodPolicies> closed =
        [
            .. _heldPods.SelectMany(pod => pod.Value, (pod, network) => PodPolicies.Closed(pod.Key.Namespace, pod.Key.Name, network))
                .Where(pod => state.Pods.GetValueOrDefault(pod.Key) is not { AwaitsPolicies: true }).OrderBy(pod => pod.Key, StringComparer.Ordinal),
        ];
        return new PoliciesChanged(UnknownPoliciesReason(string.Join(", ", closed.Select(p => p.Key))), [], [], [], [], closed, []);
    }

    /// <summary>Whether a policy may select a pod in the namespace, regardless of the pod's labels. Uses the last known state.</summary>
    private bool MaySelect(string ns) => HasSynced
        ? _subjects.Values.Any(s => s.Namespace is { } only ? only == ns
            : !_namespaces.TryGetValue(ns, out var labels) || s.Namespaces.Matches(NamespaceLabels.Of(ns, labels)))
        : !journal.State.HasSynced || journal.State.ClusterHasPolicies;

    /// <summary>Treats the pod as unlabelled until its labels are known, because no policy depends on them.</summary>
    private void AssumeNoLabels(PodRef pod)
    {
        if (!localPods.HasLabels(pod))
            localPods.AddPending(pod, PodSummary.Placeholder(pod), isPlaceholder: true);
    }

    /// <returns>Null once the pod's labels and all policies are known; else why they are not.</returns>
    private async Task<string?> LookUpAsync(PodRef pod, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(LookupTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            while (!HasSynced && objects.LastingFault is null)
                await _changed.WaitAsync(_changed.Count, linked.Token);
            if (objects.LastingFault is { } fault)
                return fault;
            if (!localPods.HasLabels(pod))
                localPods.AddPending(pod, await FetchPodAsync(pod, linked.Token));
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
        _hasWarned = false;
        return summary?.IsFor(pod) == true ? summary : PodSummary.Placeholder(pod);
    }

    private void Hold(PodRef pod, NetworkName? network)
    {
        var key = (pod.Namespace, pod.Name);
        _heldPods[key] = [.. _heldPods.GetValueOrDefault(key, []).Union([null, network])];
        EnqueueHold(pod.Namespace, pod.Name, _heldPods[key]);
    }

    private void EnqueueHold(string ns, string name, ImmutableArray<NetworkName?> networks) =>
        enqueueChange(new(UnknownPoliciesReason($"{ns}/{name}"), Namespace: ns, Pod: name), policies => policies.HoldPod(ns, name, networks));

    private void Close(PodRef pod, NetworkName? network, string reason)
    {
        if (!KnowsAllPolicies)
            Hold(pod, network);
        var isNew = !localPods.HasLabels(pod);
        if (isNew)
            localPods.AddPending(pod, null);
        enqueueChange(new ChangedObject(UnknownPoliciesReason($"{pod}"), Namespace: pod.Namespace, Pod: pod.Name), policies =>
        {
            if (isNew)
                policies.ClosePod(pod.Namespace, pod.Name);
        });
        var text = $"it is not known which policies select this pod, so only its own node reaches it until the Kubernetes API answers: {reason}";
        if (!_hasWarned)
            log.LogWarning("traffic of pod {Pod} and of other new pods is blocked until the Kubernetes API answers: {Reason}", pod, text);
        _hasWarned = true;
        report(pod, text);
    }

    private static string UnknownPoliciesReason(string pods) => $"it is not known which policies select pod {pods}";

    /// <summary>
    /// Fetches from the API the attached pods whose labels are unknown, until cancelled. The watch usually delivers them first, but it never reports a
    /// container without a Pod.
    /// </summary>
    public async Task FetchUnknownPodsAsync(KnownPods knownPods, Action onFetched, CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromSeconds(5));
        while (true)
        {
            var seen = knownPods.CacheChanged.Count;
            if (knownPods.All is null)
            {
                await knownPods.CacheChanged.WaitAsync(seen, cancellationToken);
                continue;
            }
            localPods.RemoveNeverAttached();
            var orphans = localPods.Orphaned.Count;
            TimeSpan wait;
            try
            {
                foreach (var pod in localPods.PodsWithoutLabels.ToList())
                    localPods.SetLabels(pod, await FetchPodAsync(pod, cancellationToken));
                wait = backoff.Reset();
            }
            catch (KubernetesException)
            {
                wait = backoff.Next();
            }
            onFetched();
            await localPods.Orphaned.WaitAsync(orphans, wait, time, cancellationToken);
        }
    }
}
