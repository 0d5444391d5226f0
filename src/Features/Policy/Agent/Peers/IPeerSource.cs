using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>Another agent that streams the addresses that policy selectors match, as JSON lines. Used on the event loop.</summary>
internal interface IPeerSource
{
    /// <summary>Whether no other agent is reachable, so that no updates will arrive.</summary>
    bool IsDisconnected => false;

    /// <summary>Whether this agent is an Akka cluster member, which queries the leader directly and may relay to cluster clients.</summary>
    bool IsMember => true;

    /// <summary>Whether this agent would become the leader if the present one failed.</summary>
    bool IsNextLeader => false;

    /// <summary>Streams changes to the selectors' address sets until cancelled, or until the other agent stops responding.</summary>
    /// <param name="sets">Each set's name, and the digest of the locally known members; null if none are known.</param>
    /// <param name="onAccepted">Called once an agent has accepted the request. Lines may arrive much later.</param>
    /// <param name="onLine">Receives each line.</param>
    /// <exception cref="IOException">There is no agent to query, or the agent does not respond.</exception>
    Task FollowAsync(ImmutableSortedDictionary<string, string?> sets, Action onAccepted, Action<PolicyPeersLine> onLine, CancellationToken cancellationToken);

    /// <summary>Reads the pods that the leader watches.</summary>
    /// <param name="onLine">Receives each line.</param>
    /// <returns>False if the leader's release does not have this <see cref="PodIndexLine.Format"/>.</returns>
    /// <exception cref="IOException">The leader does not respond, or does not have an up-to-date pod list yet.</exception>
    Task<bool> CopyPodsAsync(Action<PodIndexLine> onLine, CancellationToken cancellationToken) => Task.FromResult(false);
}
