namespace Fabric.EndToEnd.RealEnds;

/// <summary>All that a verdict may depend on. The dialled address, the proxy and the routing mode are not part of it.</summary>
/// <param name="IsFromOtherNode">The client is a node, and the connection has left it by another node's port.</param>
internal sealed record Connection(End Client, End Server, bool IsV6, TargetPort Port, bool IsFromOtherNode)
{
    public static Connection Of(Case drawn) => new(drawn.Route.Client, drawn.Route.Server, drawn.IsV6, drawn.TargetPort, drawn.Route.IsFromOtherNode);
}

/// <param name="Policy">The policy that decided; null if none did.</param>
/// <param name="Rule">Null if the policy decided by isolating its pod.</param>
internal sealed record Verdict(bool IsAllowed, DrawnPolicy? Policy = null, Rule? Rule = null)
{
    public static Verdict Open { get; } = new(IsAllowed: true);

    /// <summary>The kind of decision, for grouping.</summary>
    public string Reason =>
        Policy is null ? "no policy" : $"{Policy.Direction} {(Rule is null ? "isolation" : $"{Rule.Action} of {Rule.Peer.GetType().Name}")}";

    public override string ToString() => $"{(IsAllowed ? "allowed" : "denied")} by {Reason}{(Policy is null ? "" : $" in {Policy.Name}")}";
}

/// <summary>Evaluates a connection by its real client and its real server. It shares no code with the agent.</summary>
internal static class Oracle
{
    public static Verdict Evaluate(IEnumerable<DrawnPolicy> policies, Connection connection)
    {
        var (client, server) = (connection.Client, connection.Server);
        var isFromOwnNode = client.Kind == EndKind.Node && client.Node == server.Node && !connection.IsFromOtherNode;
        if (isFromOwnNode || client == server)
            return Verdict.Open;

        DrawnPolicy[] enforced = [.. policies.Where(policy => !policy.IsAudited).OrderBy(policy => policy.Priority)];
        var (egress, ingress) = (At(client, Direction.Egress, server), At(server, Direction.Ingress, client));
        return !egress.IsAllowed || ingress.Policy is null ? egress : ingress;

        Verdict At(End pod, Direction direction, End peer) =>
            Decide([.. enforced.Where(policy => policy.Direction == direction && policy.Pods.Contains(pod))], peer, connection);
    }

    private static Verdict Decide(DrawnPolicy[] policies, End peer, Connection connection)
    {
        var matching = (from policy in policies
                        from rule in policy.Rules
                        where Matches(rule.Peer, peer, connection.IsV6) && rule.Ports?.Contains(connection.Port) != false
                        select new Verdict(rule.Action != RuleAction.Deny, policy, rule))
            .ToLookup(verdict => verdict.Policy!.Kind is (PolicyKind.Admin or PolicyKind.Baseline) and var tier ? tier : PolicyKind.NetworkPolicy);

        if (matching[PolicyKind.Admin].FirstOrDefault() is { Rule.Action: not RuleAction.Pass } admin)
            return admin;
        if (matching[PolicyKind.NetworkPolicy].OrderBy(verdict => verdict.IsAllowed).FirstOrDefault() is { } denyFirst)
            return denyFirst;
        if (policies.FirstOrDefault(policy => policy.Isolates) is { } isolating)
            return new Verdict(IsAllowed: false, isolating);
        return matching[PolicyKind.Baseline].FirstOrDefault() ?? Verdict.Open;
    }

    private static bool Matches(Peer peer, End end, bool isV6) => peer switch
    {
        Peer.Pods pods => pods.Selected.Contains(end),
        Peer.Nodes nodes => nodes.Selected.Contains(end),
        Peer.IpBlock block => block.Cidrs.Any(cidr => cidr.Contains(end.Address[isV6])) && !block.Except.Any(cidr => cidr.Contains(end.Address[isV6])),
        Peer.Outside outside => end.Kind == EndKind.Outside && outside.Cidrs?.Any(cidr => cidr.Contains(end.Address[isV6])) != false,
        Peer.Domains domains => end.Kind == EndKind.Outside && domains.Names.Contains(Topology.NameOf(end)),
        _ => throw new ArgumentOutOfRangeException(nameof(peer)),
    };
}
