using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Decides which node announces each allocated address.</summary>
internal sealed class AddressAssigner(SingletonTerm term, bool ignoresExcludeLabel)
{
    /// <summary>
    /// How long an agent may be down before its node loses its addresses. A restart takes less. Without an agent, the node stops announcing by itself after
    /// <see cref="AddressAssignments.AddressLifetime"/>.
    /// </summary>
    private static readonly TimeSpan AgentOutageTimeout = TimeSpan.FromSeconds(20);

    private static readonly AddressAssignments s_assignments = new();

    private readonly ClusterEntity<ClusterAddresses.State> _addresses = term.Entities.Of(ClusterAddresses.Stream);
    private readonly ClusterEntity<AddressAssignments.State> _assignments = term.Entities.Of(AddressAssignments.Stream);

    public ImmutableSortedDictionary<IpAddress, AddressAssignments.Assignment> Places => _assignments.State.Places;

    /// <param name="seen">Null while the objects can't be read: each address then keeps its candidate nodes.</param>
    public async Task<TimeSpan?> AssignAsync(AddressObservation? seen, CancellationToken cancellationToken)
    {
        // Clusters without address pools have no such stream.
        if (_addresses.State.Held.IsEmpty && _assignments.State is { Nodes.IsEmpty: true, Places.IsEmpty: true })
            return null;
        // A new leader may have to wait for Kubernetes, and must not treat addresses that it has not read as released.
        if (await term.LoadAsync(_addresses, cancellationToken) is { } loadRetry)
            return loadRetry;
        term.Silent.Update(term.Members);
        var (away, next) = term.Silent.DueAfter(AgentOutageTimeout);
        var sync = SyncOf(seen, EligibleNodes([.. away.Select(a => a.Node.Node)]));
        while (s_assignments.Decide(_assignments.State, sync, term.Time.GetUtcNow()) is not Decision.Accepted { Events.IsEmpty: true })
        {
            if (term.RetryIfFailed(await _assignments.AskAsync(sync, cancellationToken)) is { } retry)
                return retry;
        }
        return next;
    }

    private AddressAssignments.Command.Sync SyncOf(AddressObservation? seen, ImmutableSortedDictionary<NodeName, string?> members)
    {
        var (held, objects) = (_addresses.State.Held, term.Nodes?.Snapshot());
        if (seen is null || term.Nodes is not null && objects is null)
            return new(held.ToImmutableSortedDictionary(h => h.Key, h => _assignments.State.Places.GetValueOrDefault(h.Key)?.Among), members);
        var candidates = new AddressCandidates(seen, _assignments.State, members, objects, term.Interfaces, ignoresExcludeLabel);
        var found = held.ToDictionary(h => h.Key, h => candidates.For(h.Key, h.Value));
        return new(found.ToImmutableSortedDictionary(f => f.Key, f => f.Value.Among), members)
        {
            Details = found.ToImmutableDictionary(f => f.Key, f => f.Value.Details),
        };
    }

    private ImmutableSortedDictionary<NodeName, string?> EligibleNodes(ImmutableHashSet<NodeName> away)
    {
        var (objects, excludedReason) = (term.Nodes?.Snapshot(), AddressCandidates.Excluded);
        // The label concerns LoadBalancer IPs only, so it excludes a node altogether only while there are no other addresses.
        var doesLabelBar = !ignoresExcludeLabel && _addresses.State.Held.Values.All(AddressCandidates.IsLoadBalancerIp);
        return term.Members.Members.Values.ToImmutableSortedDictionary(m => m.Node, m =>
            m.IsDrained ? "it is drained"
            : m.State == MemberState.Joining ? "it is joining"
            : m.EventLevel < ClusterAddresses.FirstEventLevel ? "its agent runs an earlier release"
            : away.Contains(m.Node) ? "its agent is down"
            : doesLabelBar && HasExcludeLabel(m.Node) ? excludedReason
            : null);

        // Until the Node objects have been read, the previous leader's result applies.
        bool HasExcludeLabel(NodeName node) => objects is null
            ? _assignments.State.Barred.GetValueOrDefault(node) == excludedReason
            : objects.GetValueOrDefault(node)?.IsExcludedFromLoadBalancing == true;
    }
}
