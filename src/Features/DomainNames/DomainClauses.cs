using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.DomainNames;

/// <summary>The rules with domain names that apply to one pod.</summary>
/// <remarks>
/// Each such rule is an OpenFlow conjunction. Its peer clause matches the connections that the rule has already allowed, by their conntrack label.
/// The flow for each resolved address is another alternative in that clause.
/// </remarks>
public sealed class DomainClauses
{
    private readonly DomainIndex<DomainClause> _byPattern;

    private DomainClauses(ImmutableArray<DomainClause> all) => (All, _byPattern) = (all, new(all, clause => clause.Rule.Domain!));

    public static DomainClauses None { get; } = new([]);

    public ImmutableArray<DomainClause> All { get; }

    /// <summary>Finds the clauses of a node's rules among flows, by the rules' ids.</summary>
    public static Dictionary<uint, DomainClause> FromFlows(IEnumerable<Flow> flows, PolicyState policies) => (
        from flow in flows
        where flow.Match.Find(OxmField.CtLabel) is not null
        from action in flow.Actions.OfType<ConjunctionAction>()
        let rule = policies.Rules.GetValueOrDefault(action.Id)
        where rule?.Domain is not null
        select new DomainClause(rule, flow.Table, flow.Priority, action)).DistinctBy(c => c.Action.Id).ToDictionary(c => c.Action.Id);

    public static DomainClauses ForPod(PodRef pod, PolicyState policies, IReadOnlyDictionary<uint, DomainClause> clauses) =>
        new([.. (policies.PoliciesOf(pod, null)?.Rules ?? []).Select(r => clauses.GetValueOrDefault(r.Rule)).OfType<DomainClause>()]);

    /// <summary>These clauses, and those of earlier rules that the bridge may still have.</summary>
    public DomainClauses Union(DomainClauses earlier) => new([.. All.Concat(earlier.All).DistinctBy(c => (c.Table, c.Priority, c.Action.Id))]);

    public bool Matches(DnsAnswer answer) => answer.Names.Any(Matches);

    public bool Matches(string name) => !All.IsEmpty && _byPattern.Find(name).Any();

    /// <summary>The clauses with one of an answer's names.</summary>
    public DomainClause[] Matching(DnsAnswer answer) => All.IsEmpty ? [] : [.. answer.Names.SelectMany(_byPattern.Find)];
}

/// <summary>The peer clause of a rule with a domain name.</summary>
public sealed record DomainClause(PolicyRule Rule, byte Table, ushort Priority, ConjunctionAction Action);
