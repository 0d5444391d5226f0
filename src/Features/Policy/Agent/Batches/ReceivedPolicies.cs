using System.Collections.Immutable;
using System.Security.Cryptography;

namespace Fabric.Policy.Agent;

/// <summary>Queues the changes of policies and their dependencies that this agent has received, and compiles them in batches.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="follow">Subscribes to the members of exactly these selectors.</param>
/// <param name="membersOf">Returns a selector's members; null while they are not known.</param>
internal sealed class ReceivedPolicies(
    Action<ImmutableSortedSet<PeerSelector>> follow, Func<PeerSelector, ImmutableSortedSet<PolicyPeer>?> membersOf, TimeProvider time,
    int? namespaceBudget = null)
{
    private readonly NodePolicies _policies = new(namespaceBudget) { DomainLabelKey = [.. RandomNumberGenerator.GetBytes(32)] };
    private readonly List<Action> _queued = [];

    /// <summary>When each followed selector was requested whose members have not arrived.</summary>
    private readonly Dictionary<PeerSelector, long> _requestedAt = [];

    private long _queuedAt;

    /// <summary>The selectors of the journal's sets, while they are followed because the policies can't be read.</summary>
    private ImmutableSortedSet<PeerSelector> _journalledSelectors = [];

    private ImmutableArray<string> _deletedPods = [];

    public bool HasQueued => _queued.Count > 0;

    /// <summary>When the oldest change was received that is applied but not journalled; null if there is none.</summary>
    public long? BatchReceivedAt { get; private set; }

    /// <summary>The objects behind the changes that are applied but not journalled.</summary>
    public BatchCauses Causes { get; private set; } = new();

    /// <summary>The selectors whose members this node subscribes to.</summary>
    public ImmutableSortedSet<PeerSelector> FollowedSelectors { get; private set; } = [];

    /// <summary>The policies in audit mode and their pods, as of the last batch. The rules of an open batch have no ids yet.</summary>
    public AuditedPolicies Audited { get; private set; } = AuditedPolicies.None;

    public void Enqueue(ChangedObject cause, Action<NodePolicies> change) => Enqueue(() =>
    {
        change(_policies);
        Causes.Add(cause);
    });

    /// <param name="reason">A sentence that names the changed object; null if the members are only the answer to a subscription.</param>
    public void Enqueue(PeerSelector selector, ImmutableSortedSet<PolicyPeer> members, string? reason) => Enqueue(() =>
    {
        _policies.SetMembers(selector, members);
        Causes.Add(selector, members, reason);
    });

    /// <inheritdoc cref="PolicyState.DeletedPods"/>
    public void EnqueueDeletedPods(ChangedObject cause, ImmutableArray<string> uids) => Enqueue(cause, _ => _deletedPods = uids);

    /// <summary>Follows the pods in the journal's sets, so that a rule does not allow an address for its next owner while the policies can't be read.</summary>
    /// <returns>How the sets differ from the journal's.</returns>
    public ImmutableArray<PeerSetChanged> FollowJournalledSets(PolicyState state)
    {
        if (_journalledSelectors.IsEmpty)
        {
            _journalledSelectors = [.. state.Sets.Keys.Where(PeerSelector.NamesPods).Select(PeerSelector.Parse)];
            follow(FollowedSelectors.Union(_journalledSelectors));
        }
        return
        [
            .. from selector in _journalledSelectors
               let members = membersOf(selector)
               where members is not null
               select PeerSetChanged.Between($"{selector}", state.Sets.GetValueOrDefault($"{selector}", []), members) into change
               where !change.Added.IsEmpty || !change.Removed.IsEmpty
               select change,
        ];
    }

    /// <summary>Ends <see cref="FollowJournalledSets"/>.</summary>
    public void UnfollowJournalledSets()
    {
        if (_journalledSelectors.IsEmpty)
            return;
        _journalledSelectors = [];
        follow(FollowedSelectors);
    }

    /// <summary>Turned off before the first policy with exceptions, if the journal can't list them yet, and on when it can.</summary>
    public void SetListsExceptions(bool listsExceptions)
    {
        if (listsExceptions)
            Enqueue(new ChangedObject("the upgrade was finalized"), policies => policies.SetListsExceptions(true));
        else
            _policies.SetListsExceptions(false);
    }

    /// <summary>Adds the queued changes to the batch, and subscribes to the selectors that they need.</summary>
    public void ApplyQueued()
    {
        if (!HasQueued)
            return;
        BatchReceivedAt ??= _queuedAt;
        _queued.ForEach(apply => apply());
        _queued.Clear();
        TakeRequestedMembers();
    }

    /// <summary>Gives new selectors the members that have arrived since, without adding other changes to the batch.</summary>
    public void TakeRequestedMembers()
    {
        UpdateSubscriptions();
        foreach (var selector in _requestedAt.Keys.ToList())
        {
            if (membersOf(selector) is not { } members)
                continue;
            _policies.SetMembers(selector, members);
            _requestedAt.Remove(selector);
        }
    }

    /// <summary>The names of the sets whose members are unknown, also to the journal, with the time since they were requested.</summary>
    public IEnumerable<(string Set, TimeSpan Age)> MissingSets(PolicyState state) =>
        _requestedAt.Select(request => (Set: request.Key.ToString(), Age: time.GetElapsedTime(request.Value))).Where(s => !state.Sets.ContainsKey(s.Set));

    /// <summary>The difference between the journal's state and the batch. <see cref="Causes"/> supplies its reason.</summary>
    public PoliciesChanged ChangeFrom(PolicyState state) => _policies.ChangeFrom(state, "") with
    {
        HasSynced = state.HasSynced ? null : true,
        ClusterHasPolicies = state.ClusterHasPolicies == _policies.HasPolicies ? null : _policies.HasPolicies,
        DeletedPods = state.DeletedPodsChange(_policies.HasPolicies ? _deletedPods : []),
    };

    /// <summary>Called when the journal has the batch.</summary>
    public void EndBatch() => (BatchReceivedAt, Causes, Audited) = (null, new BatchCauses(), _policies.GetAuditedPolicies());

    private void Enqueue(Action apply)
    {
        if (!HasQueued)
            _queuedAt = time.GetTimestamp();
        _queued.Add(apply);
    }

    private void UpdateSubscriptions()
    {
        var (before, needed) = (FollowedSelectors, _policies.FollowedSelectors);
        if (ReferenceEquals(before, needed))
            return;
        foreach (var selector in before.SymmetricExcept(needed))
        {
            if (needed.Contains(selector))
                _requestedAt[selector] = time.GetTimestamp();
            else
                _requestedAt.Remove(selector);
        }
        FollowedSelectors = needed;
        follow(needed.Union(_journalledSelectors));
    }
}
