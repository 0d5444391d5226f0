using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;

namespace Fabric.Policy.Agent;

/// <summary>Resolves the selectors of policy rules to their members, the addresses that they match. Used on the event loop.</summary>
internal interface IPeerSets
{
    /// <summary>
    /// Called with a selector whose members have changed, and a sentence that describes the object change that caused it. The sentence is null when the
    /// members have just become known.
    /// </summary>
    Action<PeerSelector, string?>? Changed { get; set; }

    /// <summary>Replaces the set of selectors whose members are kept up to date (followed).</summary>
    void Follow(ImmutableSortedSet<PeerSelector> selectors);

    /// <summary>The members of a followed selector; null while they are not known.</summary>
    ImmutableSortedSet<PolicyPeer>? Members(PeerSelector selector);

    /// <summary>Adds or updates a local pod. This node knows its own pods' addresses before the API does.</summary>
    void SetLocalPod(PodInfo pod);

    void RemoveLocalPod(string ns, string name);

    /// <param name="labels">Null if the namespace was deleted.</param>
    void SetNamespace(string name, ImmutableSortedDictionary<string, string>? labels);

    /// <summary>Keeps the members up to date until cancelled.</summary>
    Task RunAsync(CancellationToken cancellationToken);
}
