using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Node.Kubernetes;
using Fabric.Policy;

namespace Fabric.Node.Policies;

public sealed partial class PolicyFollower
{
    /// <summary>This node's pods whose labels are known.</summary>
    public IEnumerable<PolicyPod> Pods => _own.Known;

    /// <summary>The cluster's policies and the labels of its namespaces; null until they have been read.</summary>
    public FollowedPolicies? Followed => _isKnown
        ? new FollowedPolicies([.. _objects.Definitions], _objects.Namespaces.ToImmutableSortedDictionary(StringComparer.Ordinal), _objects.Fault)
        : null;

    public bool HasSynced => _fold.State.Policies.AreRead;

    /// <summary>
    /// Completes once the journal has the pod's policies, so that they apply from its first packet on. A known pod that no policy selects is answered at
    /// once. If it can't be known within about two seconds what selects the pod, it is isolated until that is known.
    /// </summary>
    /// <returns>Why the pod can't be attached now; or null.</returns>
    public async ValueTask<string?> PrepareAsync(PodRef pod, CancellationToken cancellationToken)
    {
        _own.Look(_fold.State);
        // What holds for an attached pod holds for its further interfaces, and for a repeated ADD.
        if (IsWithoutRights)
            return null;
        if (!_own.IsAttached(pod) && !(_isKnown && _own.Knows(pod)))
        {
            if (!MaySelect(pod.Namespace))
                Guess(pod);
            else if (await UnknownAsync(pod, cancellationToken) is { } why)
                Close(pod, why);
        }
        var wanted = _policies.Count;
        if (_written >= wanted)
            return null;
        while (true)
        {
            var seen = _wrote.Count;
            _wake.Set();
            await _wrote.WaitAsync(seen, cancellationToken);
            if (_written >= wanted || _fault is not null)
                return _written >= wanted ? null : $"what policies mean for the pod can't be journalled: {_fault}";
        }
    }

    /// <summary>Whether there may be a policy for a pod of the namespace, whatever its labels are. What was true last counts.</summary>
    private bool MaySelect(string ns) => _isKnown
        ? _subjects.Values.Any(s => s.Namespace is { } only ? only == ns
            : !_namespaces.TryGetValue(ns, out var labels) || s.Namespaces.Matches(NamespaceLabels.Of(ns, labels)))
        : !_journal.State.AreRead || _journal.State.AnyExist;

    /// <summary>Takes the pod for one without labels until they are known, because no policy asks for them.</summary>
    private void Guess(PodRef pod)
    {
        if (!_own.Knows(pod))
            _own.Expect(pod, PodNote.Without(pod), isGuess: true);
    }

    /// <returns>Null once the pod's labels and all policies are known; else why they are not.</returns>
    private async Task<string?> UnknownAsync(PodRef pod, CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(KnowWithin, _time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            while (!_isKnown)
            {
                await _changed.WaitAsync(_changed.Count, ended.Token);
                if (IsWithoutRights)
                    return null;
            }
            if (!_own.Knows(pod))
                _own.Expect(pod, await AskAsync(pod, ended.Token));
            return null;
        }
        catch (KubernetesException e)
        {
            return e.Message;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return $"the Kubernetes API has not answered within {KnowWithin.TotalSeconds:0} s";
        }
    }

    /// <summary>Asks the API for a pod that its watch does not have.</summary>
    /// <remarks>
    /// Containers may have no Pod: it was deleted, or Kubernetes never had it. Then it is judged as a pod without labels, because policies select Pods.
    /// </remarks>
    /// <exception cref="KubernetesException">It does not answer.</exception>
    private async Task<PodNote> AskAsync(PodRef pod, CancellationToken cancellationToken)
    {
        PodNote? note = null;
        try
        {
            note = PodNote.Of(await _api.GetAsync(PodObject.Resource, pod.Namespace, pod.Name, cancellationToken));
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            // There is none.
        }
        _isClosing = false;
        return note?.IsFor(pod) == true ? note : PodNote.Without(pod);
    }

    private void Close(PodRef pod, string why)
    {
        if (!_isKnown)
            _early[PodPolicies.KeyOf(pod.Namespace, pod.Name, null)] = pod;
        var isNew = !_own.Knows(pod);
        if (isNew)
            _own.Expect(pod, null);
        Hear(NobodyKnows($"{pod}"), policies =>
        {
            if (isNew)
                policies.Close(pod.Namespace, pod.Name);
        });
        var text = $"it is not known which policies select this pod, so only its own node reaches it until the Kubernetes API tells: {why}";
        if (!_isClosing)
            _log.Warn($"pod {pod} is closed, and so are others until the Kubernetes API answers: {text}");
        _isClosing = true;
        Closed?.Invoke(pod, text);
    }

    private static string NobodyKnows(string pods) => $"nobody could say which policies select pod {pods}";

    /// <summary>
    /// Asks for attached pods whose labels are not known, until they are. As a rule the watch brings them first, but it has nothing of a container without
    /// a Pod.
    /// </summary>
    private async Task AskForUnknownAsync(CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromSeconds(5));
        while (true)
        {
            var seen = _known.Synced.Count;
            if (_known.All is null)
            {
                await _known.Synced.WaitAsync(seen, cancellationToken);
                continue;
            }
            _own.ForgetLate();
            TimeSpan wait;
            try
            {
                foreach (var pod in _own.Unknown.ToList())
                    _own.Learn(pod, await AskAsync(pod, cancellationToken));
                wait = backoff.Reset();
            }
            catch (KubernetesException)
            {
                wait = backoff.Next();
            }
            _wake.Set();
            await Task.Delay(wait, _time, cancellationToken);
        }
    }
}
