using System.Net;

namespace Fabric.EndToEnd.RealEnds;

/// <summary>Draws policies that their kinds' schemas accept.</summary>
internal sealed class RandomPolicies(Topology topology, Random random)
{
    private const int Enforced = 6, Audited = 2;

    private static readonly IPNetwork[] s_everything = [IPNetwork.Parse("0.0.0.0/0"), IPNetwork.Parse("::/0")];

    /// <summary>The last are the Services' own ports, which must match nothing.</summary>
    private static readonly TargetPort[]?[] s_ports =
    [
        null, null, null, null, TargetPort.From(TargetPort.Open), TargetPort.From(TargetPort.Open)[..1], TargetPort.From(TargetPort.Open)[1..],
        TargetPort.From(LabService.Port),
    ];

    /// <summary>The first policy always has domain names, which few others could have.</summary>
    public DrawnPolicy[] Draw(string prefix) =>
    [
        WithDomains($"{prefix}-1", Any([PolicyKind.NetworkPolicy, PolicyKind.TrafficPolicy, PolicyKind.ClusterTrafficPolicy, PolicyKind.Admin])),
        .. Enumerable.Range(2, Enforced + Audited - 1).Select(priority => Policy($"{prefix}-{priority}", priority, isAudited: priority > Enforced)),
    ];

    private static bool IsTiered(PolicyKind kind) => kind is PolicyKind.Admin or PolicyKind.Baseline;

    private DrawnPolicy WithDomains(string name, PolicyKind kind)
    {
        string[] names = [Topology.NameOf(Any(topology.OfKind(EndKind.Outside))), .. Some([.. topology.Zone.Keys], 8)];
        var allow = new Rule(RuleAction.Allow, new Peer.Domains([.. names.Distinct()]), Any(s_ports[..^1]));
        Rule[] rules = kind == PolicyKind.Admin ? [allow, new Rule(RuleAction.Deny, new Peer.IpBlock(s_everything, []), null)] : [allow];
        return new DrawnPolicy(name, kind, 1, Some(topology.Pods, 1), Direction.Egress, !IsTiered(kind), IsAudited: false, rules);
    }

    private DrawnPolicy Policy(string name, int priority, bool isAudited)
    {
        var (kind, direction) = (Any(Enum.GetValues<PolicyKind>()), Any(Enum.GetValues<Direction>()));
        var isolates = kind == PolicyKind.NetworkPolicy || (!IsTiered(kind) && random.Next(2) == 0);
        Rule[] rules = [.. Enumerable.Range(0, random.Next(isolates ? 0 : 1, 4)).Select(_ => Rule(kind, direction, isolates))];
        return new DrawnPolicy(name, kind, priority, Some(topology.Pods, random.Next(1, isAudited ? 5 : 3)), direction, isolates, isAudited, rules);
    }

    private Rule Rule(PolicyKind kind, Direction direction, bool isolates)
    {
        var action = kind switch
        {
            PolicyKind.NetworkPolicy => RuleAction.Allow,
            PolicyKind.Admin => Any([RuleAction.Allow, RuleAction.Deny, RuleAction.Deny, RuleAction.Pass]),
            _ => Any([RuleAction.Allow, RuleAction.Deny, isolates ? RuleAction.Allow : RuleAction.Deny]),
        };
        // On the userspace datapath, later fragments match no Pass rule with a port.
        return new Rule(action, Any(PeersFor(kind, direction)), action == RuleAction.Pass ? null : Any(s_ports));
    }

    private Peer[] PeersFor(PolicyKind kind, Direction direction)
    {
        var pods = new Peer.Pods(Some(topology.Pods, random.Next(1, 5)));
        var nodes = new Peer.Nodes(Some(topology.OfKind(EndKind.Node), random.Next(1, 4)));
        var block = new Peer.IpBlock(Networks(), []);
        var allExcept = new Peer.IpBlock(s_everything, Networks());
        var outside = new Peer.Outside(random.Next(2) == 0 ? null : NetworksOf(Any(topology.OfKind(EndKind.Outside))));
        return (kind, direction) switch
        {
            (PolicyKind.NetworkPolicy, _) => [pods, block, allExcept],
            (PolicyKind.Admin or PolicyKind.Baseline, Direction.Ingress) => [pods],
            (PolicyKind.Admin or PolicyKind.Baseline, Direction.Egress) => [pods, nodes, block],
            _ => [pods, nodes, nodes, block, allExcept, outside, outside],
        };
    }

    /// <summary>Those of some ends, and some Services' addresses, which are no server's.</summary>
    private IPNetwork[] Networks()
    {
        DualAddress[] virtualIps = [.. Some(topology.Services, 4).Select(service =>
            Any([service.ClusterIp, service.LoadBalancerIp, service.ExternalIp(topology.Pods[0].Node!)]))];
        return [.. Some(topology.Ends, random.Next(2, 6)).SelectMany(NetworksOf), .. virtualIps.SelectMany(address => address.Networks())];
    }

    private static IPNetwork[] NetworksOf(End end) => end.Address.Networks(end.Kind == EndKind.Outside ? RealEndsLab.OutsideHostBytes : 0);

    private T Any<T>(IReadOnlyList<T> items) => items[random.Next(items.Count)];

    private T[] Some<T>(IReadOnlyList<T> items, int count) => [.. items.OrderBy(_ => random.Next()).Take(count)];
}
