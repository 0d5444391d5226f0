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
public sealed class AddressFlows(ImmutableArray<IpAddress> sources, Func<IpAddress, DnsAnswerStatus, IEnumerable<DomainClause>> clausesOf)
{
    /// <summary>A rule's conjunction has a clause each for the pod, the peer and the port. The port's is the last of the three.</summary>
    private const int PortClause = 3;

    private const ushort Syn = 2;

    private static readonly Match s_any = Match.Any.CtState(CtStates.Trk, CtStates.Inv), s_new = Match.Any.CtState(CtStates.Trk | CtStates.New, CtStates.Inv),
        s_established = Match.Any.CtState(CtStates.Trk, CtStates.Inv | CtStates.New);

    /// <summary>The flows for connections to an address.</summary>
    public ImmutableArray<Flow> ForAddress(IpAddress target)
    {
        var valid = Clauses(target, DnsAnswerStatus.Valid).ToArray();
        var expired = Clauses(target, DnsAnswerStatus.Expired).Except(valid);
        return Merge(sources.Where(source => source.IsV6 == target.IsV6).SelectMany(source => valid
            .Select(clause => new FlowPart(clause, MatchPair(s_any, source, target), clause.Action))
            .Concat(expired.SelectMany(clause => MatchExisting(source, target).Select(match => new FlowPart(clause, match, clause.Action))))));
    }

    /// <summary>The flows for connections to the endpoints of resolved LoadBalancer IPs, which may share endpoints.</summary>
    /// <param name="pod">NAMESPACE/NAME.</param>
    public ImmutableArray<Flow> ForEndpoints(LoadBalancerIndex balancers, PolicyEvaluator policies, string pod) => Merge(
        from status in (DnsAnswerStatus[])[DnsAnswerStatus.Valid, DnsAnswerStatus.Expired]
        from balancer in balancers.Ports
        let port = balancer.Service.Port!.Value
        from clause in Clauses(balancer.Service.Block.Network, status)
        where clause.Rule.Ports?.Any(allowed => allowed.Contains(port.Protocol, port.First)) != false && IsReached(clause, balancer, policies, pod)
        from source in sources
        where source.IsV6 == balancer.Service.Block.IsV6
        from endpoint in balancer.Endpoints.Concat(balancer.FormerEndpoints)
        from part in EndpointParts(source, endpoint, clause, balancer.Endpoints.Contains(endpoint) ? status : null)
        select part);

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

    /// <summary>Whether evaluation reaches the domain rule. A Deny rule for the LoadBalancer IP wins, even if the bridge sees only the endpoint.</summary>
    private static bool IsReached(DomainClause clause, LoadBalancerPort balancer, PolicyEvaluator policies, string pod) =>
        policies.State.Pods.GetValueOrDefault(pod) is not { } podPolicies || policies.IsReached(clause.Rule, podPolicies, balancer.Service);

    /// <summary>
    /// The matches for one endpoint. Its target port may differ from the rule's, so it is added to the conjunction's port clause too. That needs a
    /// separate match, because one flow can't be in two clauses.
    /// </summary>
    /// <param name="status">Null for a former endpoint, which keeps only its established connections.</param>
    private static IEnumerable<FlowPart> EndpointParts(IpAddress source, PolicyPeer endpoint, DomainClause clause, DnsAnswerStatus? status)
    {
        var (target, port) = (endpoint.Block.Network, endpoint.Port!.Value);
        var peers = status switch
        {
            DnsAnswerStatus.Valid => [MatchPair(s_established, source, target), MatchPair(s_new, source, target)],
            DnsAnswerStatus.Expired => MatchExisting(source, target),
            _ => [MatchPair(s_established, source, target)],
        };
        foreach (var match in peers.Where(peer => port.Protocol == PortRange.Tcp || peer.Find(OxmField.NwProto) is null))
        {
            yield return new FlowPart(clause, WithPort(match), clause.Action);
            // On the userspace datapath, later fragments have no port.
            if (port.Protocol == PortRange.Udp)
                yield return new FlowPart(clause, match.CtNwProto(PortRange.Udp).IpFrag(IpFragment.Later), clause.Action);
        }
        if (clause.Rule.Ports is not null)
            yield return new FlowPart(clause, WithPort(MatchPair(s_any, source, target)), FlowAction.Conjunction(clause.Action.Id, PortClause, PortClause));

        Match WithPort(Match match) => match.CtNwProto(port.Protocol).CtTpDst(port.First);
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
