using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>The policy flows for a node state. The cost of a change is proportional to the rules, pods and addresses that it touches.</summary>
/// <remarks>A part is one rule's or pod's contribution to a flow; parts with the same match are merged. Not thread-safe; lives on the event loop.</remarks>
internal sealed class PolicyPlan(BridgeEvent.BridgeConfigured bridge, DropCopies copies)
{
    private readonly SharedFlows _flows = new(copies);
    private readonly Dictionary<uint, PlannedRule> _rules = [];
    private readonly Dictionary<AttachmentId, PlannedPod> _pods = [];
    private readonly PolicyFlowPart[] _nodeParts =
        [.. PolicyFlows.ForNode(bridge), .. MidStreamFlows.ForNode(), .. DatapathTypes.IsKernel(bridge.DatapathType) ? [] : FragmentFlows.ForNode()];
    private readonly bool _isUserspace = !DatapathTypes.IsKernel(bridge.DatapathType);
    private readonly NodeMarks _nodeMarks = new(bridge.ClusterCidrs);
    private readonly RuleRounds _rounds = new();
    private PolicyFlowPart[] _roundParts = [];
    private ImmutableDictionary<AttachmentId, PodListeningPorts> _listeningPorts = ImmutableDictionary<AttachmentId, PodListeningPorts>.Empty;
    private ImmutableHashSet<HostTranslation> _translations = [];
    private ImmutableArray<PolicyFlowPart> _translatedParts = [];
    private PolicyState _policies = PolicyState.Empty;
    private ImmutableSortedDictionary<AttachmentId, PortState>? _ports;
    private ImmutableSortedDictionary<NetworkName, NetworkEvent.NetworkJoined>? _networks;
    private bool _hasNodeParts;
    private ulong? _cookie;

    private ExceptionPlan Exceptions => field ??= new ExceptionPlan(_flows, _isUserspace);

    /// <summary>Updates the policy flows in a plan to match a state.</summary>
    /// <param name="listening">See <see cref="PolicyFlowSource.ListeningPorts"/>.</param>
    /// <param name="translations">See <see cref="PolicyFlowSource.HostTranslations"/>.</param>
    public Plan Update(
        Plan plan, NodeState state, ImmutableDictionary<AttachmentId, PodListeningPorts> listening, ImmutableHashSet<HostTranslation> translations)
    {
        var isSame = ReferenceEquals(state.Policies, _policies);
        if (isSame && ReferenceEquals(listening, _listeningPorts) && ReferenceEquals(translations, _translations)
            && (state.Policies.IsEmpty || ReferenceEquals(state.Ports, _ports) && ReferenceEquals(state.Networks, _networks)))
            return plan;
        (_listeningPorts, _translations) = (listening, translations);
        var changed = isSame ? [] : PlanRules(state.Policies);
        if (changed.Count > 0)
            _flows.UseDeniedTable(state.Policies.HasDomains);
        _nodeMarks.Update(state.Policies, _flows);
        PlanPods(state, changed, isSame);
        PlanNode(state.Policies);
        PlanHostTranslated(state);
        (_policies, _ports, _networks) = (state.Policies, state.Ports, state.Networks);
        _cookie ??= CookieOf(state);
        var builder = plan.ToBuilder();
        foreach (var (owner, flows) in _flows.TakeChanges(_cookie ?? 0))
        {
            if (flows.IsEmpty)
                builder.Remove(owner);
            else
                builder[owner] = flows;
        }
        return builder.ToImmutable();
    }

    /// <summary>See <see cref="PolicyFlowSource.AwaitingListeningPorts"/>.</summary>
    public IEnumerable<(FlowKey Flow, AttachmentId Attachment)> AwaitingListeningPorts =>
        from pod in _pods
        where pod.Value.ListeningPorts is null
        from part in pod.Value.Parts
        where part.Key.Table == (byte)PipelineTable.MidStream
        select (part.Key, pod.Key);

    /// <summary>The OpenFlow ports of the pods that policies select.</summary>
    public static IEnumerable<uint> SelectedPorts(NodeState state) =>
        state.Ports.Values.Where(port => port is { IsDesired: true, OfPort: not null } && PoliciesOf(port, state) is not null)
            .Select(port => (uint)port.OfPort!.Value.Value);

    public IEnumerable<FlowKey> FlowsOf(AttachmentId attachment) => _pods.GetValueOrDefault(attachment)?.Parts.Select(part => part.Key) ?? [];

    public IEnumerable<uint> RulesOf(PersistenceId owner, FlowKey flow) => _flows.PartsOf(owner, flow).Select(part => part.Rule).Where(rule => rule != 0);

    /// <summary>The pods for which a missing flow could let a packet pass that the policies drop. A missing allow rule only blocks more.</summary>
    public IEnumerable<AttachmentId> PodsExposedIfMissing(PersistenceId owner, FlowKey flow) =>
        _flows.PartsOf(owner, flow).Where(MayRestrict).SelectMany(part =>
            _pods.Where(pod => pod.Value.Parts.Contains(part)).ToList() is [_, ..] subjects ? subjects
            : _pods.Where(pod => !_rules.ContainsKey(part.Rule) || pod.Value.Policies.Rules.Any(applied => applied.Rule == part.Rule)))
        .Select(pod => pod.Key);

    /// <summary>Whether a part can block traffic. A Pass rule also restricts traffic: it skips the later allow rules of its tier.</summary>
    private bool MayRestrict(PolicyFlowPart part) => _rules.TryGetValue(part.Rule, out var planned)
        ? planned.Rule.Action != PolicyAction.Accept : !PolicyFlows.OnlyAllows(part);

    /// <summary>The cookie of the policy flows. All policy flows derive from one stream, which is copied into the node's journal.</summary>
    private static ulong? CookieOf(NodeState state)
    {
        foreach (var stream in state.Observed.Keys)
        {
            if (stream.Kind == PoliciesChanged.StreamKind)
                return new Cookie(PolicyFeature.FlowKind, (ulong)CookieCause.Of(stream).Id).Value;
        }
        return null;
    }

    /// <returns>The rules that were added, removed or changed.</returns>
    private HashSet<uint> PlanRules(PolicyState current)
    {
        var before = _roundByRule;
        _roundByRule = _rounds.Assign(current);
        var changed = ReferenceEquals(current.Rules, _policies.Rules) ? [] : ChangedRules(current.Rules);
        foreach (var id in changed)
        {
            if (_rules.Remove(id, out var gone))
                _flows.Remove(PartsOf(gone, _policies.Sets));
        }
        var changedSets = SetDifference.ChangedSets(_policies, current);
        if (changedSets.Count > 0)
            PlanSets(current, changedSets);
        foreach (var id in changed.Where(current.Rules.ContainsKey))
        {
            var rule = current.Rules[id];
            _rules[id] = new PlannedRule(rule, RulePosition.Of(rule, _orders));
            _flows.Add(PartsOf(_rules[id], current.Sets));
        }
        if (changed.Count > 0 || !ReferenceEquals(before, _roundByRule))
            PlanRounds();
        if (changed.Count > 0 || changedSets.Any(set => HasOrHadExceptions(current, set)))
            changed.UnionWith(Exceptions.Update(_rules.Values.Select(planned => (planned.Rule, planned.Position)), current));
        return changed;
    }

    /// <summary>Plans repeated lookups (rounds) for overlapping rules, because Open vSwitch does not define which of two conjunctions matches.</summary>
    private void PlanRounds()
    {
        var conjunctive = _rules.Values.Where(r => RuleRounds.NeedsRound(r.Rule))
            .Select(r => (r.Rule, r.Position, Round: _roundByRule.GetValueOrDefault(r.Rule.Id))).Where(r => r.Round != RuleRounds.None).ToArray();
        PolicyFlowPart[] parts =
        [
            .. conjunctive.Select(r => PolicyFlows.RoundClause(r.Rule, r.Position, r.Round)),
            .. conjunctive.GroupBy(r => r.Rule.Direction)
                .SelectMany(rules => PolicyFlows.NextRoundFlows(rules.Key, Math.Min(rules.Max(r => r.Round), PolicyFlows.LastRound))),
        ];
        // Add before removing, so that an unchanged flow is not recreated.
        _flows.Add(parts);
        _flows.Remove(_roundParts);
        _roundParts = parts;
    }

    private RuleOrders _orders = RuleOrders.Of([]);
    private IReadOnlyDictionary<uint, int> _roundByRule = new Dictionary<uint, int>();

    private HashSet<uint> ChangedRules(ImmutableSortedDictionary<uint, PolicyRule> current)
    {
        _orders = RuleOrders.Of(current.Values);
        var changed = _rules.Keys.Where(id => !current.ContainsKey(id)).ToHashSet();
        foreach (var (id, rule) in current)
        {
            if (!_rules.TryGetValue(id, out var planned) || planned.Rule != rule || planned.Position != RulePosition.Of(rule, _orders))
                changed.Add(id);
        }
        return changed;
    }

    /// <summary>Applies changes of set membership to the rules that are otherwise unchanged.</summary>
    private void PlanSets(PolicyState current, HashSet<string> changedSets)
    {
        var changes = new Dictionary<string, (ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed)>(StringComparer.Ordinal);
        foreach (var rule in _rules.Values)
        {
            foreach (var set in (rule.Rule.Peers ?? []).Where(changedSets.Contains).Distinct())
            {
                if (!changes.TryGetValue(set, out var change))
                    changes[set] = change = PlainDifference(current, set);
                _flows.Remove(change.Removed.SelectMany(p => PolicyFlows.ForPeer(rule.Rule, rule.Position, set, p, _isUserspace)));
                _flows.Add(change.Added.SelectMany(p => PolicyFlows.ForPeer(rule.Rule, rule.Position, set, p, _isUserspace)));
            }
        }
    }

    private (ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed) PlainDifference(PolicyState current, string set) =>
        HasOrHadExceptions(current, set)
            ? ([.. PlainMembers(current.Sets, set)], [.. PlainMembers(_policies.Sets, set)])
            : SetDifference.Between(_policies, current, set);

    private bool HasOrHadExceptions(PolicyState current, string set) =>
        _policies.Sets.GetValueOrDefault(set, []).HasExceptions() || current.Sets.GetValueOrDefault(set, []).HasExceptions();

    /// <summary>Empty for a set with exceptions, which <see cref="ExceptionPlan"/> plans.</summary>
    private static ImmutableSortedSet<PolicyPeer> PlainMembers(ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> sets, string set) =>
        sets.TryGetValue(set, out var members) && !members.HasExceptions() ? members : [];

    private IEnumerable<PolicyFlowPart> PartsOf(PlannedRule rule, ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> sets) =>
        PolicyFlows.ForRule(rule.Rule, rule.Position).Concat(_isUserspace ? PolicyFlows.ForLaterFragments(rule.Rule, rule.Position) : [])
            .Concat((rule.Rule.Peers ?? []).Distinct()
                .SelectMany(set => PlainMembers(sets, set).SelectMany(peer => PolicyFlows.ForPeer(rule.Rule, rule.Position, set, peer, _isUserspace))));

    private void PlanPods(NodeState state, HashSet<uint> changed, bool samePolicies)
    {
        var outdated = new List<PlannedPod>();
        foreach (var attachment in _pods.Keys.Where(a => !state.Ports.ContainsKey(a)).ToArray())
            outdated.Add(TakePod(attachment));
        foreach (var (attachment, port) in state.Ports)
        {
            var network = port.IsDesired ? NetworkOf(port, state) : null;
            if (_pods.TryGetValue(attachment, out var planned))
            {
                var isSamePort = ReferenceEquals(planned.Request, port.Request) && planned.Network == network && planned.Port == port.OfPort
                    && ReferenceEquals(planned.ListeningPorts, _listeningPorts.GetValueOrDefault(attachment));
                if (isSamePort && (samePolicies || planned.Policies == PoliciesOf(port, state) && !planned.Policies.Rules.Any(r => changed.Contains(r.Rule))))
                    continue;
                outdated.Add(TakePod(attachment));
            }
            if (network is not { } vni || PoliciesOf(port, state) is not { } policies)
                continue;
            var (listening, filtered) = (_listeningPorts.GetValueOrDefault(attachment), PolicyFlows.FilteredDirections(policies, id => PositionOf(id)?.Rule));
            var zone = (ushort)state.ZoneOf(port, bridge)!.Value;
            var parts = port.Addresses.SelectMany(a => PolicyFlows.ForPod(policies, vni, a.Address, PositionOf, _isUserspace)
                .Concat(Exceptions.ForPod(policies, vni, a.Address))
                .Concat(MidStreamFlows.ForPod(filtered, zone, a.Address, listening))).ToImmutableArray();
            if (copies == DropCopies.All && port is { OfPort: { } number, Addresses: [var first, ..] })
                parts = parts.AddRange(DropShares.ForPod(number.Value, first.Address));
            _pods[attachment] = new PlannedPod(port.Request!, port.OfPort, vni, policies, listening, parts);
            _flows.Add(parts);
        }
        // Remove after adding, so that an unchanged flow is not recreated.
        _flows.Remove(outdated.SelectMany(pod => pod.Parts));
    }

    private PlannedPod TakePod(AttachmentId attachment)
    {
        _pods.Remove(attachment, out var planned);
        return planned!;
    }

    private (PolicyRule Rule, RulePosition Position)? PositionOf(uint rule) =>
        _rules.TryGetValue(rule, out var planned) ? (planned.Rule, planned.Position) : null;

    private Vni? NetworkOf(PortState port, NodeState state) =>
        port.Request?.Virtual is { } v ? state.Networks.GetValueOrDefault(v.Network)?.Vni : bridge.Vni;

    private static PodPolicies? PoliciesOf(PortState port, NodeState state) => port.Request?.Pod is { } pod
        ? state.Policies.PoliciesOf(pod, port.Request.Virtual?.Network)
        : null;

    /// <summary>Plans the node's own flows only while a pod needs them: without them, packets need fewer entries in the datapath cache.</summary>
    private void PlanNode(PolicyState policies)
    {
        var isNeeded = policies.FiltersPods;
        if (isNeeded && !_hasNodeParts)
            _flows.Add(_nodeParts);
        else if (_hasNodeParts && !isNeeded)
            _flows.Remove(_nodeParts);
        _hasNodeParts = isNeeded;
    }

    private void PlanHostTranslated(NodeState state)
    {
        var parts = _translations.IsEmpty ? [] : HostTranslation.PartsFor(_translations, state);
        // Add before removing, so that an unchanged flow is not recreated.
        _flows.Add(parts);
        _flows.Remove(_translatedParts);
        _translatedParts = parts;
    }

    private sealed record PlannedRule(PolicyRule Rule, RulePosition Position);

    private sealed record PlannedPod(
        PortEvent.AttachmentRequested Request, Messages.OfPort? Port, Vni Network, PodPolicies Policies, PodListeningPorts? ListeningPorts,
        ImmutableArray<PolicyFlowPart> Parts);
}
