using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.DomainNames;

/// <summary>The rules with domain names that apply to one pod, and the flows by which its addresses match them.</summary>
/// <remarks>Each such rule is a conjunction whose peer clause matches a conntrack label. An address's flow is another alternative in that clause.</remarks>
public sealed class DomainClauses
{
    private readonly ILookup<string, DomainClause> _byPattern;

    private DomainClauses(ImmutableArray<DomainClause> all) => (All, _byPattern) = (all, all.ToLookup(c => c.Pattern, StringComparer.Ordinal));

    public static DomainClauses None { get; } = new([]);

    public ImmutableArray<DomainClause> All { get; }

    /// <summary>Finds the clauses of a node's rules among flows, by the rules' ids.</summary>
    public static Dictionary<uint, DomainClause> In(IEnumerable<Flow> flows, PolicyState policies) => (
        from flow in flows
        where flow.Match.Find(OxmField.CtLabel) is not null
        from action in flow.Actions.OfType<ConjunctionAction>()
        let pattern = policies.Rules.GetValueOrDefault(action.Id)?.Domain
        where pattern is not null
        select new DomainClause(pattern, flow.Table, flow.Priority, action)).DistinctBy(c => c.Action.Id).ToDictionary(c => c.Action.Id);

    /// <param name="pod">NAMESPACE/NAME.</param>
    public static DomainClauses Of(string pod, PolicyState policies, IReadOnlyDictionary<uint, DomainClause> clauses) =>
        new([.. (policies.Pods.GetValueOrDefault(pod)?.Rules ?? []).Select(r => clauses.GetValueOrDefault(r.Rule)).OfType<DomainClause>()]);

    /// <summary>These clauses, and those of earlier rules that the bridge may still have.</summary>
    public DomainClauses With(DomainClauses earlier) => new([.. All.Concat(earlier.All).DistinctBy(c => (c.Table, c.Priority, c.Action.Id))]);

    public bool Match(DnsAnswer answer) => !All.IsEmpty && answer.Names.SelectMany(DomainPattern.Matching).Any(_byPattern.Contains);

    /// <summary>The clauses that an answer's address is in.</summary>
    public DomainClause[] Allowing(DnsAnswer answer) => All.IsEmpty || answer.Status != DnsAnswerStatus.Valid ? []
        : [.. answer.Names.SelectMany(DomainPattern.Matching).SelectMany(pattern => _byPattern[pattern])];

    /// <summary>The flows for connections to an address: one for each table and priority.</summary>
    /// <param name="sources">The pod's addresses.</param>
    /// <param name="clauses">From <see cref="Allowing"/>, for each of the pod's answers with this address.</param>
    public static ImmutableArray<Flow> FlowsFor(ImmutableArray<IpAddress> sources, IpAddress target, IEnumerable<DomainClause> clauses) =>
    [
        .. from clause in clauses.Distinct<DomainClause>(ReferenceEqualityComparer.Instance)
           orderby clause.Action.Id
           group (FlowAction)clause.Action by (clause.Table, clause.Priority) into same
           from source in sources
           where source.IsV6 == target.IsV6
           select new Flow
           {
               Cookie = DnsLayout.Cookie, Table = same.Key.Table, Priority = same.Key.Priority, Match = Between(source, target), Actions = [.. same],
           },
    ];

    /// <summary>The addresses in a match that <see cref="FlowsFor"/> has made, or in a packet's metadata; null if it has none.</summary>
    public static (IpAddress Source, IpAddress Target)? EndsOf(Match match) =>
        (match.Find(OxmField.CtNwSrc), match.Find(OxmField.CtNwDst)) is ({ } source, { } target)
            ? (IpAddress.V4((uint)source.Value), IpAddress.V4((uint)target.Value))
        : (match.Find(OxmField.CtIpv6Src), match.Find(OxmField.CtIpv6Dst)) is ({ } source6, { } target6)
            ? (IpAddress.V6(source6.Value), IpAddress.V6(target6.Value))
        : null;

    /// <summary>Matches a connection's packets in both directions. The rule's clause for the pod matches the network.</summary>
    private static Match Between(IpAddress source, IpAddress target)
    {
        var tracked = Ovs.OpenFlow.Match.Any.CtState(CtStates.Trk, CtStates.Inv);
        return source.IsV6
            ? tracked.Ipv6().CtIpv6Src(source.ToNet()).CtIpv6Dst(target.ToNet())
            : tracked.Ip().CtNwSrc(source.ToNet()).CtNwDst(target.ToNet());
    }
}

public sealed record DomainClause(string Pattern, byte Table, ushort Priority, ConjunctionAction Action);
