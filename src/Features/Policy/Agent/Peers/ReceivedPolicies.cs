using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>
/// What this agent has heard of policies and of what they depend on, one change after the other. So each change of the journal is the work of one object, which
/// it names.
/// </summary>
/// <remarks>
/// There are two sets of policies. The first has everything at once, and so it is asked early who is behind new selectors. The second follows change by change.
/// Lives on the event loop.
/// </remarks>
/// <param name="membersOf">Gives a selector's members; null while they are not known.</param>
internal sealed class ReceivedPolicies(Func<PeerSelector, ImmutableSortedSet<PolicyPeer>?> membersOf)
{
    private readonly NodePolicies _first = new();
    private readonly NodePolicies _second = new();
    private readonly Queue<Change> _changes = [];

    /// <summary>How many changes have been heard of.</summary>
    public long Count { get; private set; }

    /// <inheritdoc cref="NodePolicies.Followed"/>
    public ImmutableSortedSet<PeerSelector> Followed => _first.Followed;

    /// <inheritdoc cref="NodePolicies.Awaited"/>
    public ImmutableArray<PeerSelector> Awaited => _first.Awaited;

    /// <inheritdoc cref="NodePolicies.Audited"/>
    public AuditedPolicies Audited() => _second.Audited();

    /// <summary>Takes a change, which comes after all others.</summary>
    /// <param name="because">The object that it is of, as a sentence; null: it only completes the one before.</param>
    /// <param name="at">When it was heard of.</param>
    public void Hear(string? because, long at, Action<NodePolicies> change)
    {
        change(_first);
        _changes.Enqueue(new Change(++Count, because, at, change, null, null));
    }

    /// <summary>The same with the members of a selector.</summary>
    public void Hear(string? because, long at, PeerSelector selector, ImmutableSortedSet<PolicyPeer> members)
    {
        _first.SetMembers(selector, members);
        _changes.Enqueue(new Change(++Count, because, at, policies => policies.SetMembers(selector, members), selector, members));
    }

    /// <summary>Tells at once who is behind a selector that is followed now.</summary>
    public void Know(PeerSelector selector, ImmutableSortedSet<PolicyPeer> members) => _first.SetMembers(selector, members);

    /// <summary>Goes on to the next change, with what completes it.</summary>
    /// <returns>Null: there is none.</returns>
    public Step? Next()
    {
        if (!_changes.TryDequeue(out var change))
            return null;
        var (because, at) = (change.Because, change.At);
        change.Apply(_second);
        while (_changes.TryPeek(out var more) && (more.Because is null || more.Because == because))
        {
            change = _changes.Dequeue();
            change.Apply(_second);
        }
        Complete();
        return new Step(change.Number, because ?? "the members of policies' selectors are known", at);
    }

    /// <summary>Goes on to the end, as one change.</summary>
    public Step All(string because, long at)
    {
        while (_changes.TryDequeue(out var change))
            change.Apply(_second);
        Complete();
        return new Step(Count, because, at);
    }

    /// <summary>What must be journalled for the last step.</summary>
    public PoliciesChanged ChangeFrom(PolicyState state, Step step) => _second.ChangeFrom(state, step.Because) with
    {
        AreRead = state.AreRead ? null : true,
        AnyExist = state.AnyExist == _second.AnyExist ? null : _second.AnyExist,
    };

    /// <summary>Selectors that are new with a change have the members that they had next, so that a new rule does not begin with nobody.</summary>
    private void Complete()
    {
        while (true)
        {
            var known = _second.Awaited.Select(s => (Selector: s, Members: _changes.FirstOrDefault(c => c.Selector == s).Members ?? membersOf(s)))
                .Where(s => s.Members is not null).ToArray();
            if (known.Length == 0)
                return;
            foreach (var (selector, members) in known)
                _second.SetMembers(selector, members!);
        }
    }

    private readonly record struct Change(
        long Number, string? Because, long At, Action<NodePolicies> Apply, PeerSelector? Selector, ImmutableSortedSet<PolicyPeer>? Members);

    /// <param name="Number">The last change that is in it, as <see cref="Count"/> had it then.</param>
    /// <param name="Because">The object's change, as a sentence.</param>
    /// <param name="At">When it was heard of.</param>
    internal sealed record Step(long Number, string Because, long At);
}
