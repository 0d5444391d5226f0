using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.DomainNames;

/// <summary>Builds the conjunctive flows that add the addresses from a pod's DNS answers to its domain rules (<see cref="DomainClauses"/>).</summary>
/// <remarks>
/// An expired answer allows no new connections, but its flows still match open ones. So those survive the loss of their conntrack entries, and the
/// replacement of their rule by another that allows the same domain.
/// </remarks>
/// <param name="sources">The pod's addresses.</param>
/// <param name="clausesOf">The clauses of the pod's answers with this address and status.</param>
/// <param name="cluster">The addresses that get no flows.</param>
public sealed class AddressFlows(
    ImmutableArray<IpAddress> sources, Func<IpAddress, DnsAnswerStatus, IEnumerable<DomainClause>> clausesOf, InClusterAddresses cluster)
{
    private const ushort Syn = 2;

    private static readonly Match s_any = Match.Any.CtState(CtStates.Trk, CtStates.Inv), s_new = Match.Any.CtState(CtStates.Trk | CtStates.New, CtStates.Inv),
        s_established = Match.Any.CtState(CtStates.Trk, CtStates.Inv | CtStates.New);

    /// <summary>The flows for connections to an address.</summary>
    public ImmutableArray<Flow> ForAddress(IpAddress target)
    {
        if (cluster.Contains(target))
            return [];
        var valid = Clauses(target, DnsAnswerStatus.Valid).ToArray();
        var expired = Clauses(target, DnsAnswerStatus.Expired).Except(valid);
        return Merge(sources.Where(source => source.IsV6 == target.IsV6).SelectMany(source => valid
            .Select(clause => new FlowPart(clause, MatchPair(s_any, source, target), clause.Action))
            .Concat(expired.SelectMany(clause => MatchExisting(source, target).Select(match => new FlowPart(clause, match, clause.Action))))));
    }

    /// <summary>Parses a match that <see cref="ForAddress"/> has made; null for any other. <c>IsValid</c> is false for an expired answer.</summary>
    public static (IpAddress Source, IpAddress Target, bool IsValid)? ParseMatch(Match match)
    {
        if (match.Find(OxmField.CtNwProto) is not null)
            return null;
        var isValid = Equals(match.Find(OxmField.CtState), s_any.Find(OxmField.CtState));
        if ((match.Find(OxmField.CtNwSrc), match.Find(OxmField.CtNwDst)) is ({ } source, { } target))
            return (IpAddress.V4((uint)source.Value), IpAddress.V4((uint)target.Value), isValid);
        return (match.Find(OxmField.CtIpv6Src), match.Find(OxmField.CtIpv6Dst)) is ({ } source6, { } target6)
            ? (IpAddress.V6(source6.Value), IpAddress.V6(target6.Value), isValid)
            : null;
    }

    /// <summary>Known connections, and the TCP packets that recreate a lost conntrack entry.</summary>
    private static Match[] MatchExisting(IpAddress source, IpAddress target) =>
        [MatchPair(s_established, source, target), MatchPair(s_new, source, target).NwProto(PortRange.Tcp).TcpFlags(0, Syn)];

    /// <summary>Matches a connection's packets in both directions. The network is checked by another clause of the conjunction, the pod's.</summary>
    private static Match MatchPair(Match state, IpAddress source, IpAddress target) => source.IsV6
        ? state.Ipv6().CtIpv6Src(source.ToIPAddress()).CtIpv6Dst(target.ToIPAddress())
        : state.Ip().CtNwSrc(source.ToIPAddress()).CtNwDst(target.ToIPAddress());

    private static ImmutableArray<Flow> Merge(IEnumerable<FlowPart> parts) =>
    [
        .. from part in parts
           orderby part.Clause.Action.Id
           group part.Action by new FlowKey(part.Clause.Table, part.Clause.Priority, part.Match) into byKey
           select new Flow
           {
               Cookie = DnsLayout.Cookie, Table = byKey.Key.Table, Priority = byKey.Key.Priority, Match = byKey.Key.Match, Actions = [.. byKey.Distinct()],
           },
    ];

    private IEnumerable<DomainClause> Clauses(IpAddress address, DnsAnswerStatus status) =>
        clausesOf(address, status).Distinct<DomainClause>(ReferenceEqualityComparer.Instance);

    private sealed record FlowPart(DomainClause Clause, Match Match, FlowAction Action);
}
