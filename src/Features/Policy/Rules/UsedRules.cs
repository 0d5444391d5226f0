using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>The network policy rules that apply to at least one pod, with their ids.</summary>
/// <remarks>
/// A rule keeps its id from the journal's state, even after a restart or a change of its content. New ids count up, so a recently freed id is reused last.
/// </remarks>
internal sealed class UsedRules
{
    /// <summary>Ids wrap around after this value. The flows reserve the higher 32-bit numbers.</summary>
    public const uint MaxId = int.MaxValue;

    private readonly HashSet<NodeRule> _rules = [];
    private readonly Dictionary<uint, NodeRule> _byId = [];
    private ImmutableSortedDictionary<uint, PolicyRule>? _syncedState;
    private uint _lastId;

    public RuleSets Sets { get; } = new();

    public void Acquire(NodeRule rule)
    {
        if (rule.RefCount++ > 0)
            return;
        _rules.Add(rule);
        _syncedState = null;
        Sets.Acquire(rule);
    }

    public void Release(NodeRule rule)
    {
        if (--rule.RefCount > 0)
            return;
        _rules.Remove(rule);
        if (_byId.GetValueOrDefault(rule.Id) == rule)
            _byId.Remove(rule.Id);
        (rule.Id, rule.Journalled, _syncedState) = (0, null, null);
        Sets.Release(rule);
    }

    /// <summary>Signals that a rule's content has changed.</summary>
    public void MarkDirty() => _syncedState = null;

    /// <summary>Assigns each rule its id, and returns the changes that bring the journal's rules up to date.</summary>
    /// <param name="labelKey">See <see cref="DomainLabels"/>.</param>
    /// <param name="haveIdsChanged">Whether the id of an existing rule has changed.</param>
    public (ImmutableArray<PolicyRule> Changed, ImmutableArray<uint> Removed) ChangeFrom(
        ImmutableSortedDictionary<uint, PolicyRule> journalled, ImmutableArray<byte> labelKey, out bool haveIdsChanged)
    {
        haveIdsChanged = false;
        if (ReferenceEquals(_syncedState, journalled))
            return ([], []);
        var changed = new List<PolicyRule>();
        var removed = new List<uint>();
        var (present, unmatched) = Match(journalled, removed);
        var added = new List<NodeRule>();
        var labels = new Lazy<DomainLabels>(() => new DomainLabels(journalled.Values, labelKey));
        foreach (var rule in _rules)
        {
            if (present.Contains(rule))
                continue;
            if (!unmatched.Remove(rule.Key, out var old))
            {
                added.Add(rule);
                continue;
            }
            haveIdsChanged |= AssignId(rule, old.Id);
            var content = rule.Content with { Id = old.Id, DomainLabel = old.Domain is null ? 0 : labels.Value.Keep(old) };
            var isEqual = content.Equals(old);
            rule.Journalled = isEqual ? old : content;
            if (!isEqual)
                changed.Add(content);
        }
        foreach (var rule in added.OrderBy(r => r.Key))
        {
            // A rule keeps its assigned id if the journal write failed.
            var isFree = rule.Id != 0 && _byId.GetValueOrDefault(rule.Id) == rule && !journalled.ContainsKey(rule.Id);
            haveIdsChanged |= AssignId(rule, isFree ? rule.Id : NewId(journalled));
            var label = rule.Key.Domain is not { } domain ? 0 : labels.Value.Assign(domain);
            changed.Add(rule.Journalled = rule.Content with { Id = rule.Id, DomainLabel = label });
        }
        removed.AddRange(unmatched.Values.Select(rule => rule.Id));
        _syncedState = changed.Count == 0 && removed.Count == 0 ? journalled : null;
        return ([.. changed.OrderBy(r => r.Id)], [.. removed.Order()]);
    }

    /// <summary>The used rules that are known to be in the journal's state, and the state's remaining rules.</summary>
    private (HashSet<NodeRule> Present, Dictionary<RuleKey, PolicyRule> Unmatched) Match(
        ImmutableSortedDictionary<uint, PolicyRule> journalled, List<uint> removed)
    {
        var present = new HashSet<NodeRule>();
        var unmatched = new Dictionary<RuleKey, PolicyRule>();
        var highest = 0u;
        foreach (var (id, rule) in journalled)
        {
            highest = id;
            if (_byId.TryGetValue(id, out var used) && ReferenceEquals(used.Journalled, rule))
                present.Add(used);
            else if (!unmatched.TryAdd(RuleKey.Of(rule), rule))
                removed.Add(id);
        }
        if (_lastId == 0)
            _lastId = highest;
        return (present, unmatched);
    }

    private uint NewId(ImmutableSortedDictionary<uint, PolicyRule> journalled)
    {
        do
            _lastId = _lastId >= MaxId ? 1 : _lastId + 1;
        while (journalled.ContainsKey(_lastId) || _byId.ContainsKey(_lastId));
        return _lastId;
    }

    private bool AssignId(NodeRule rule, uint id)
    {
        if (rule.Id == id && _byId.GetValueOrDefault(id) == rule)
            return false;
        var hadId = rule.Id != 0;
        if (_byId.GetValueOrDefault(rule.Id) == rule)
            _byId.Remove(rule.Id);
        rule.Id = id;
        _byId[id] = rule;
        return hadId;
    }
}
