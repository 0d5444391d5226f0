using Fabric.CommandLine;

namespace Fabric.Diagnosis;

/// <summary>
/// Limits a diagnosis to the routes (each one client's connections to the destination) that a namespace-scoped user (a team) may see. Remedies that the team
/// can't apply are replaced by whom to contact.
/// </summary>
/// <remarks>
/// A route that crosses the namespace boundary is shown only if it has a recorded attempt. Otherwise a team could probe other namespaces' rules,
/// because any address may forward to one of their Services. A leg is a route's branch to one target pod or endpoint.
/// </remarks>
internal sealed class TeamRouteFilter(EvidenceSource source, TeamScope team, TeamPeers contacts)
{
    public static Remedy AdminReferral { get; } = new("Send this answer to the cluster's administrators.");

    public static Remedy TeamReferral(string ns) => new($"Send this answer to the team of namespace {ns}, which can see the details.");

    public static bool BelongsToTeam(ResolvedEndpoint endpoint, TeamScope scope) =>
        scope.Owns(endpoint.Service?.Versions[^1].Service.Key) || endpoint.Instances.Any(end => scope.Owns(end.Pod));

    public void Apply(RoutePlan plan)
    {
        var target = plan.Connection.Target;
        var isOwnTarget = BelongsToTeam(target, team);
        foreach (var route in plan.Routes.ToList())
        {
            var crossesNamespaces = MayBeForeignPod(route.Client) || !isOwnTarget;
            var unobserved = route.Legs.FindAll(leg => (crossesNamespaces || !team.Owns(leg.Target.Pod)) && !IsObserved(route, leg));
            route.Legs.RemoveAll(unobserved.Contains);
            route.Findings.RemoveAll(finding => finding.Leg is { } leg ? unobserved.Contains(leg) : finding is { Cause: Cause.Policy, Failures: [] });
            if (!isOwnTarget && !team.Owns(route.Client.Pod) || crossesNamespaces && route is { Attempts: [], Legs: [] })
                plan.Routes.Remove(route);
            for (var i = 0; i < route.Findings.Count; i++)
                route.Findings[i] = AdaptForTeam(route.Findings[i], route, target);
        }
    }

    /// <summary>Whether traffic to this target was recorded. Datagrams without a reply have a flow record, but no attempts.</summary>
    private bool IsObserved(ClientRoute route, Leg leg) =>
        leg.TargetAttempts.Count > 0 || route.Attempts.Exists(attempt => attempt.Leg == leg) || contacts.HasLeg(route, leg);

    /// <summary>Whether this may be another namespace's pod. An unnamed pod address counts, because its pod may be hidden.</summary>
    private bool MayBeForeignPod(ConnectionEnd end) =>
        end.Pod is not null ? !team.Owns(end.Pod) : end.Addresses.Any(address => source.OwnerOf(address)?.HasAddress(address) == false);

    private Finding AdaptForTeam(Finding finding, ClientRoute route, ResolvedEndpoint target)
    {
        var owner = target.Service?.Versions[^1].Service.Namespace ?? (finding.Leg?.Target ?? target.Instances.LastOrDefault())?.Namespace;
        return finding.Cause switch
        {
            Cause.NodeDown or Cause.BrokenPath or Cause.Mtu or Cause.SwitchDown or Cause.ConntrackFull or Cause.RouteConflict or Cause.Proxy
                or Cause.PacketLoss => finding with { Remedy = AdminReferral },
            Cause.NoPod when finding is { Leg: null, Failures: [] } && target is { Service: null, Address: { } address } =>
                finding with { Reason = $"no pod that is known to namespace {team.Namespace} has the address {address}" },
            Cause.InsidePod or Cause.SourcePorts or Cause.OtherAddress or Cause.DnsPolicy when team.Owns(route.Client.Pod) => finding,
            _ when owner is null || owner == team.Namespace => finding,
            Cause.WrongPort => finding with { Remedy = new Remedy("Connect to one of its ports.") },
            Cause.NoEndpoint => finding with { Evidence = [], Remedy = TeamReferral(owner) },
            not Cause.Policy when finding.Remedy?.Command is not null => finding with { Remedy = TeamReferral(owner) },
            _ => finding,
        };
    }
}
