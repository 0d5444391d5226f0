using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Decides which node announces each allocated virtual IP.</summary>
internal sealed class AddressAssigner(LeaderTerm term, bool ignoresExcludeLabel)
{
    /// <summary>
    /// How long an agent may be down before its node loses its addresses. A restart takes less. Without an agent, the node stops announcing by itself after
    /// <see cref="AddressAssignments.AddressLifetime"/>.
    /// </summary>
    private static readonly TimeSpan AgentOutageTimeout = TimeSpan.FromSeconds(20);

    private static readonly AddressAssignments s_assignments = new();

    private readonly ClusterEntity<ClusterAddresses.State> _addresses = term.Entities.Get(ClusterAddresses.Stream);
    private readonly ClusterEntity<AddressAssignments.State> _assignments = term.Entities.Get(AddressAssignments.Stream);

    /// <summary>The inputs of the last pass that completed. Most of the leader's rounds have other causes, and need not read all addresses.</summary>
    private (object?[] Objects, ImmutableSortedDictionary<NodeName, string?> Members, ClusterInterfaces Interfaces)? _synced;

    public ImmutableSortedDictionary<IpAddress, AddressAssignments.Assignment> Assignments => _assignments.State.ByAddress;

    /// <param name="observed">Null while the Kubernetes objects can't be read: each address then keeps its candidate nodes.</param>
    public async Task<TimeSpan?> AssignAsync(AddressObservation? observed, CancellationToken cancellationToken)
    {
        // Nothing to assign or withdraw, as in a cluster without address pools.
        if (_addresses.State.Allocations.IsEmpty && _assignments.State is { Nodes.IsEmpty: true, ByAddress.IsEmpty: true })
            return null;
        // A new leader may have to wait for Kubernetes, and must not treat addresses that it has not read as released.
        if (await term.LoadAsync(_addresses, cancellationToken) is { } loadRetry)
            return loadRetry;
        term.Unresponsive.Update(term.Members);
        var (downAgents, next) = term.Unresponsive.FindTimedOut(AgentOutageTimeout);
        var (members, interfaces) = (EligibleNodes([.. downAgents.Select(a => a.Node.Node)]), term.Interfaces);
        object?[] inputs = [observed, term.Nodes?.Snapshot(), _addresses.State.Allocations, _assignments.State];
        if (_synced is { } last && last.Objects.SequenceEqual(inputs, ReferenceEqualityComparer.Instance) && last.Members.SequenceEqual(members)
            && last.Interfaces.IsSameAs(interfaces))
            return next;
        var sync = BuildSync(observed, members);
        while (s_assignments.Decide(_assignments.State, sync, term.Time.GetUtcNow()) is not Decision.Accepted { Events.IsEmpty: true })
        {
            if (term.RetryIfFailed(await _assignments.AskAsync(sync, cancellationToken)) is { } retry)
                return retry;
        }
        _synced = (inputs, members, interfaces);
        return next;
    }

    private AddressAssignments.Command.Sync BuildSync(AddressObservation? observed, ImmutableSortedDictionary<NodeName, string?> members)
    {
        var (allocated, nodeObjects) = (_addresses.State.Allocations, term.Nodes?.Snapshot());
        if (observed is null || term.Nodes is not null && nodeObjects is null)
            return new(allocated.ToImmutableSortedDictionary(h => h.Key, h => _assignments.State.ByAddress.GetValueOrDefault(h.Key)?.Candidates), members);
        var candidates = new AddressCandidates(observed, _assignments.State, members, nodeObjects, term.Interfaces, ignoresExcludeLabel);
        var found = allocated.ToDictionary(h => h.Key, h => candidates.Find(h.Key, h.Value));
        return new(found.ToImmutableSortedDictionary(f => f.Key, f => f.Value.Candidates), members)
        {
            Details = found.ToImmutableDictionary(f => f.Key, f => f.Value.Details),
        };
    }

    /// <summary>Maps each member to the reason why it can't announce addresses, or to null if it can.</summary>
    private ImmutableSortedDictionary<NodeName, string?> EligibleNodes(ImmutableHashSet<NodeName> downAgents)
    {
        var (nodeObjects, excludedReason) = (term.Nodes?.Snapshot(), AddressCandidates.ExcludeLabelReason);
        // The exclude-from-external-load-balancers label rules a node out altogether only while all virtual IPs are LoadBalancer IPs.
        var labelExcludesNode = !ignoresExcludeLabel && _addresses.State.Allocations.Values.All(AddressCandidates.IsLoadBalancerIp);
        return term.Members.Members.Values.ToImmutableSortedDictionary(m => m.Node, m =>
            m.IsDrained ? "it is drained"
            : m.State == MemberState.Joining ? "it is joining"
            : downAgents.Contains(m.Node) ? "its agent is down"
            : labelExcludesNode && HasExcludeLabel(m.Node) ? excludedReason
            : null);

        // Until the Node objects have been read, the previous leader's result applies.
        bool HasExcludeLabel(NodeName node) => nodeObjects is null
            ? _assignments.State.Ineligible.GetValueOrDefault(node) == excludedReason
            : nodeObjects.GetValueOrDefault(node)?.IsExcludedFromLoadBalancing == true;
    }
}
