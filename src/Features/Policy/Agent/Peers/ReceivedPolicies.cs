using System.Collections.Immutable;
using System.Security.Cryptography;

namespace Fabric.Policy.Agent;

/// <summary>
/// Queues the changes of policies and their dependencies that this agent has received. Each change in the journal is therefore caused by one object, which
/// it names.
/// </summary>
/// <remarks>
/// There are two copies of the policies. The first applies every change immediately, so that the members of new selectors are requested early. The second
/// applies one change at a time. Lives on the event loop.
/// </remarks>
/// <param name="membersOf">Returns a selector's members; null while they are not known.</param>
internal sealed class ReceivedPolicies(Func<PeerSelector, ImmutableSortedSet<PolicyPeer>?> membersOf)
{
    private const string InitialMembersReason = "initial sync of the policies' peers";

    private readonly NodePolicies _latest = new();
    private readonly NodePolicies _stepwise = new() { DomainLabelKey = [.. RandomNumberGenerator.GetBytes(32)] };
    private readonly Queue<Change> _changes = [];

    /// <summary>The number of changes received.</summary>
    public long ReceivedCount { get; private set; }

    /// <summary>The number of changes that are not applied yet.</summary>
    public int QueueLength => _changes.Count;

    /// <inheritdoc cref="NodePolicies.FollowedSelectors"/>
    public ImmutableSortedSet<PeerSelector> FollowedSelectors => _latest.FollowedSelectors;

    /// <inheritdoc cref="NodePolicies.PendingSelectors"/>
    public ImmutableArray<PeerSelector> PendingSelectors => _latest.PendingSelectors;

    /// <inheritdoc cref="NodePolicies.GetAuditedPolicies"/>
    public AuditedPolicies GetAuditedPolicies() => _stepwise.GetAuditedPolicies();

    /// <summary>Appends a change to the queue.</summary>
    /// <param name="reason">A sentence that names the changed object; null if the change only completes the previous one.</param>
    /// <param name="at">When the change was received.</param>
    public void Enqueue(string? reason, long at, Action<NodePolicies> change)
    {
        change(_latest);
        _changes.Enqueue(new Change(++ReceivedCount, reason, at, change, null, null));
    }

    /// <summary>Appends a change of a selector's members.</summary>
    public void Enqueue(string? reason, long at, PeerSelector selector, ImmutableSortedSet<PolicyPeer> members)
    {
        _latest.SetMembers(selector, members);
        _changes.Enqueue(new Change(++ReceivedCount, reason, at, policies => policies.SetMembers(selector, members), selector, members));
    }

    /// <summary>Immediately sets the members of a newly followed selector.</summary>
    public void SetInitialMembers(PeerSelector selector, ImmutableSortedSet<PolicyPeer> members) => _latest.SetMembers(selector, members);

    /// <summary>Applies the next change, together with the changes that complete it.</summary>
    /// <returns>Null if no change is queued.</returns>
    public Step? ApplyNext()
    {
        if (!_changes.TryDequeue(out var change))
            return null;
        var (reason, at) = (change.Reason, change.ReceivedAt);
        change.Apply(_stepwise);
        while (_changes.TryPeek(out var more) && (more.Reason is null || more.Reason == reason))
        {
            change = _changes.Dequeue();
            change.Apply(_stepwise);
        }
        FillPendingMembers();
        return new Step(change.Number, reason ?? InitialMembersReason, at);
    }

    /// <summary>The causes of the queued changes. The rarest come first, because an object that flaps must not hide the others.</summary>
    public string DescribeQueued()
    {
        const int MaxCauses = 8;
        var causes = _changes.Select(change => change.Reason).OfType<string>().CountBy(reason => reason).OrderBy(cause => cause.Value).ToList();
        return causes.Count == 0 ? InitialMembersReason
            : string.Join("; ", causes.Take(MaxCauses).Select(cause => cause.Key)) + (causes.Count > MaxCauses ? $"; and {causes.Count - MaxCauses} more" : "");
    }

    /// <summary>Applies all queued changes as one step.</summary>
    public Step ApplyAll(string reason, long at)
    {
        while (_changes.TryDequeue(out var change))
            change.Apply(_stepwise);
        FillPendingMembers();
        return new Step(ReceivedCount, reason, at);
    }

    /// <summary>The event to journal for the last step.</summary>
    public PoliciesChanged ChangeFrom(PolicyState state, Step step) => _stepwise.ChangeFrom(state, step.Reason) with
    {
        HasSynced = state.HasSynced ? null : true,
        ClusterHasPolicies = state.ClusterHasPolicies == _stepwise.HasPolicies ? null : _stepwise.HasPolicies,
    };

    /// <summary>Gives a change's new selectors the first members received for them afterwards, so that a new rule does not start without peers.</summary>
    private void FillPendingMembers()
    {
        while (true)
        {
            var resolved = _stepwise.PendingSelectors.Select(s => (Selector: s, Members: _changes.FirstOrDefault(c => c.Selector == s).Members ?? membersOf(s)))
                .Where(s => s.Members is not null).ToArray();
            if (resolved.Length == 0)
                return;
            foreach (var (selector, members) in resolved)
                _stepwise.SetMembers(selector, members!);
        }
    }

    private readonly record struct Change(
        long Number, string? Reason, long ReceivedAt, Action<NodePolicies> Apply, PeerSelector? Selector, ImmutableSortedSet<PolicyPeer>? Members);

    /// <param name="Number">The last included change, as the value of <see cref="ReceivedCount"/> at that time.</param>
    /// <param name="Reason">The object's change, as a sentence.</param>
    /// <param name="ReceivedAt">When the change was received.</param>
    internal sealed record Step(long Number, string Reason, long ReceivedAt);
}
