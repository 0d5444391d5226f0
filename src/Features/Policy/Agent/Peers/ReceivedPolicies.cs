using System.Collections.Immutable;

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
    private const string MembersAreKnown = "the members of policies' selectors are known";

    private readonly NodePolicies _latest = new();
    private readonly NodePolicies _stepwise = new();
    private readonly Queue<Change> _changes = [];

    /// <summary>The number of changes received.</summary>
    public long Count { get; private set; }

    /// <summary>The number of changes that are not applied yet.</summary>
    public int Queued => _changes.Count;

    /// <inheritdoc cref="NodePolicies.Followed"/>
    public ImmutableSortedSet<PeerSelector> Followed => _latest.Followed;

    /// <inheritdoc cref="NodePolicies.Awaited"/>
    public ImmutableArray<PeerSelector> Awaited => _latest.Awaited;

    /// <inheritdoc cref="NodePolicies.Audited"/>
    public AuditedPolicies Audited() => _stepwise.Audited();

    /// <summary>Appends a change to the queue.</summary>
    /// <param name="because">A sentence that names the changed object; null if the change only completes the previous one.</param>
    /// <param name="at">When the change was received.</param>
    public void Hear(string? because, long at, Action<NodePolicies> change)
    {
        change(_latest);
        _changes.Enqueue(new Change(++Count, because, at, change, null, null));
    }

    /// <summary>Appends a change of a selector's members.</summary>
    public void Hear(string? because, long at, PeerSelector selector, ImmutableSortedSet<PolicyPeer> members)
    {
        _latest.SetMembers(selector, members);
        _changes.Enqueue(new Change(++Count, because, at, policies => policies.SetMembers(selector, members), selector, members));
    }

    /// <summary>Immediately sets the members of a newly followed selector.</summary>
    public void Know(PeerSelector selector, ImmutableSortedSet<PolicyPeer> members) => _latest.SetMembers(selector, members);

    /// <summary>Applies the next change, together with the changes that complete it.</summary>
    /// <returns>Null if no change is queued.</returns>
    public Step? Next()
    {
        if (!_changes.TryDequeue(out var change))
            return null;
        var (because, at) = (change.Because, change.At);
        change.Apply(_stepwise);
        while (_changes.TryPeek(out var more) && (more.Because is null || more.Because == because))
        {
            change = _changes.Dequeue();
            change.Apply(_stepwise);
        }
        Complete();
        return new Step(change.Number, because ?? MembersAreKnown, at);
    }

    /// <summary>The causes of the queued changes. The rarest come first, because an object that flaps must not hide the others.</summary>
    public string DescribeQueued()
    {
        const int MaxCauses = 8;
        var causes = _changes.Select(change => change.Because).OfType<string>().CountBy(because => because).OrderBy(same => same.Value).ToList();
        return causes.Count == 0 ? MembersAreKnown
            : string.Join("; ", causes.Take(MaxCauses).Select(same => same.Key)) + (causes.Count > MaxCauses ? $"; and {causes.Count - MaxCauses} more" : "");
    }

    /// <summary>Applies all queued changes as one step.</summary>
    public Step All(string because, long at)
    {
        while (_changes.TryDequeue(out var change))
            change.Apply(_stepwise);
        Complete();
        return new Step(Count, because, at);
    }

    /// <summary>The event to journal for the last step.</summary>
    public PoliciesChanged ChangeFrom(PolicyState state, Step step) => _stepwise.ChangeFrom(state, step.Because) with
    {
        AreRead = state.AreRead ? null : true,
        AnyExist = state.AnyExist == _stepwise.AnyExist ? null : _stepwise.AnyExist,
    };

    /// <summary>Gives a change's new selectors the first members received for them afterwards, so that a new rule does not start without peers.</summary>
    private void Complete()
    {
        while (true)
        {
            var known = _stepwise.Awaited.Select(s => (Selector: s, Members: _changes.FirstOrDefault(c => c.Selector == s).Members ?? membersOf(s)))
                .Where(s => s.Members is not null).ToArray();
            if (known.Length == 0)
                return;
            foreach (var (selector, members) in known)
                _stepwise.SetMembers(selector, members!);
        }
    }

    private readonly record struct Change(
        long Number, string? Because, long At, Action<NodePolicies> Apply, PeerSelector? Selector, ImmutableSortedSet<PolicyPeer>? Members);

    /// <param name="Number">The last included change, as the value of <see cref="Count"/> at that time.</param>
    /// <param name="Because">The object's change, as a sentence.</param>
    /// <param name="At">When the change was received.</param>
    internal sealed record Step(long Number, string Because, long At);
}
