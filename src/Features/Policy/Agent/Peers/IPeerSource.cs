using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>Another agent that knows who is behind selectors. Used on the event loop.</summary>
internal interface IPeerSource
{
    /// <summary>Whether no other agent is reached, so that none will tell.</summary>
    bool IsCutOff => false;

    /// <summary>Follows the sets until cancelled, or until that agent does not answer any more.</summary>
    /// <param name="sets">Each set's name, and the digest of the members that are known here; null: none are.</param>
    /// <param name="begun">Called once an agent has taken the question; lines may come much later.</param>
    /// <param name="told">Receives each line.</param>
    /// <exception cref="IOException">Nobody can be asked, or the agent does not answer.</exception>
    Task FollowAsync(ImmutableSortedDictionary<string, string?> sets, Action begun, Action<PolicyPeersLine> told, CancellationToken cancellationToken);
}
