using Fabric.CommandLine.Output;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>Derives a route's node paths and failure causes from tracing its packets through the historical flow tables.</summary>
/// <remarks>
/// A route is one client's connections to the destination. It has a leg for each target pod or endpoint. An exchange is the trace of a packet and its
/// reply, and a flip is a journal event that changed its verdict.
/// </remarks>
internal sealed class RuleFindings(EvidenceSource source, IReadOnlyDictionary<PacketQuery, List<ReplayedOutcome>> results,
    ReplayedJournals journals, IReadOnlyDictionary<NodeName, NodeEvidence> evidence)
{
    /// <summary>For a flapping verdict, causes are looked up only for this many of the newest failures, each with its recovery.</summary>
    private const int MaxExplained = 5;


    private readonly PolicyFindings _policies = new(source, evidence);
    private readonly Dictionary<NodeName, NodeState> _finalStates = [];

    public async Task AddToAsync(ClientRoute route)
    {
        // First the drops at the Service's external address, before an endpoint is chosen. The endpoints follow as legs.
        foreach (var (period, result) in PeriodsOf(route.FrontendPacket, route.Client.Period).Where(p => p.Result.Exchange.Service is null))
        {
            if (result.Exchange is { Destination: { Fault: not null, IsUntraceable: false } } or { Fault: PacketOutcome.Dropped }
                && !route.Findings.Exists(f => f.Period.Overlaps(period) && f.Period.To >= period.To))
                route.Findings.Add(await DescribeAsync(route, null, period, result, findsCause: true));
        }
        foreach (var leg in route.Legs)
        {
            // A pod can always reach itself, directly or through its Service.
            if (leg.Packet.Source.Address == leg.Address && route.Client.Pod is not null && route.Client.Network == leg.Target.Network)
            {
                leg.Paths.Add((leg.Period, PathOf(route, leg, null)));
                leg.IsFullyTraced = true;
                continue;
            }
            var periods = PeriodsOf(leg.Packet, leg.Period).ToList();
            if (periods.Count == 0)
                leg.Paths.Add((leg.Period, PathOf(route, leg, null)));
            foreach (var (index, (period, result)) in periods.Index())
            {
                var exchange = result.Exchange;
                AddPath(leg, period, PathOf(route, leg, exchange));
                var findsCause = index >= periods.Count - 2 * MaxExplained;
                if (ExitOf(exchange) is { } exit && !IsSameExit(exit, leg.Exits.LastOrDefault()?.Outcome))
                {
                    var chain = findsCause && leg.Exits.Count > 0 && result.Flip is { } flip ? await flip.FindCauseAsync(source.Cancellation) : null;
                    leg.Exits.Add(new NetworkExit(period.From, exit, OriginOf(chain)));
                }
                leg.IsFullyTraced = exchange.NotSentReason is not null ? BypassesBridge(route, leg)
                    : exchange.Packet!.Outcome is not (PacketOutcome.SentToPeer or PacketOutcome.Unknown);
                var isCrossNetwork = exchange.NotSentReason is not null && route.Client.Network != leg.Target.Network && leg.Nodes.All(journals.Nodes.Contains);
                if (isCrossNetwork || exchange.Fault is not (null or PacketOutcome.Unknown))
                {
                    var finding = await DescribeAsync(route, leg, period, result, findsCause);
                    if (!IsAfterClientDeletion(route, finding, result))
                        Add(route.Findings, finding);
                }
            }
        }
    }

    /// <summary>Identifies a drop that is no policy's.</summary>
    public static object PlaceOfDrop(Exchange exchange) => exchange.Fault switch
    {
        PacketOutcome.Dropped dropped => (exchange.HasArrived, dropped.Node.Name, dropped.Verdict.Table),
        PacketOutcome.DroppedByHost dropped => (exchange.HasArrived, dropped.Node.Name),
        _ => (exchange.HasArrived, exchange.Fault?.GetType()),
    };

    /// <summary>The nodes that packets were sent to, but whose journals were not read.</summary>
    public static IEnumerable<NodeName> UnreadNodes(IEnumerable<ReplayedOutcome> results) =>
        results.Select(result => (result.Exchange.Packet?.Outcome as PacketOutcome.SentToPeer)?.Peer).OfType<NodeName>();

    /// <summary>
    /// Adds a finding. A drop masks later drops on the path, so one that reappears afterwards is treated as continuous, and is not attributed to the
    /// change that unmasked it.
    /// </summary>
    private static void Add(List<Finding> findings, Finding finding)
    {
        var start = finding.Period.From;
        while (findings.FindLastIndex(other => other.Leg == finding.Leg && other.Period.To == start) is >= 0 and var index)
        {
            var earlier = findings[index];
            if (earlier.Key.Equals(finding.Key))
            {
                findings.RemoveAt(index);
                finding = finding with
                {
                    Period = finding.Period with { From = earlier.Period.From }, Changes = earlier.Changes, Origin = earlier.Origin,
                    Events = earlier.Events, WasMasked = earlier.WasMasked,
                };
                break;
            }
            start = earlier.Period.From;
        }
        findings.Add(finding);
    }

    /// <summary>
    /// Whether a denial only shows that Kubernetes has deleted the client. Policies then stop selecting its address although no object was edited, while
    /// the journal of a node that is switched off still has the pod.
    /// </summary>
    private bool IsAfterClientDeletion(ClientRoute route, Finding finding, ReplayedOutcome result)
    {
        var from = finding.Period.From;
        var isDeselected = finding.Changes.IsEmpty && result is { Flip.Before.IsAnswered: true } && result.From == from
            && result.Exchange.Fault is PacketOutcome.Dropped { PolicyVerdict.Direction: PolicyDirection.Ingress };
        var isLost = !route.Client.Period.IsOpen || route.Client.Node is { } node && source.EvidenceEndOf(node) < from;
        return isDeselected && isLost && route.Client.Pod is not null && !route.Attempts.Exists(p => p.Attempt.Time > from);
    }

    /// <summary>No rule applies between a node's own network and an address outside the pod network.</summary>
    private bool BypassesBridge(ClientRoute route, Leg leg) =>
        route.Client.IsHost && leg.Target.Pod is null && source.OwnerOf(leg.Address)?.HasAddress(leg.Address) != false;

    private static bool IsSameExit(PacketOutcome.ToHost one, PacketOutcome.ToHost? other) =>
        (one.Node.Name, one.NextAction) == (other?.Node.Name, other?.NextAction);

    private static NodeName[] PathOf(ClientRoute route, Leg leg, Exchange? exchange)
    {
        NodeName?[] nodes =
        [
            route.EntryNode, .. exchange?.Packet?.Hops.Select(hop => (NodeName?)hop.Node.Name) ?? [],
            (exchange?.Packet?.Outcome as PacketOutcome.SentToPeer)?.Peer, leg.Target.Node,
        ];
        return [.. nodes.OfType<NodeName>().Distinct()];
    }

    private static void AddPath(Leg leg, Period period, NodeName[] nodes)
    {
        if (leg.Paths is [.., var last] && last.Nodes.SequenceEqual(nodes))
            leg.Paths[^1] = (last.Period with { To = period.To }, nodes);
        else
            leg.Paths.Add((period, nodes));
    }

    /// <summary>Where the packet is handed to the host. Details may name any namespace, so a team (a namespace-scoped user) sees only the node.</summary>
    private PacketOutcome.ToHost? ExitOf(Exchange exchange) => exchange.Packet?.Outcome switch
    {
        PacketOutcome.ToHost exit => source.Team is null ? exit : new PacketOutcome.ToHost(exit.Node),
        _ => null,
    };

    private IEnumerable<(Period Period, ReplayedOutcome Result)> PeriodsOf(PacketQuery? packet, Period range)
    {
        var all = packet is null ? [] : results.GetValueOrDefault(packet, []);
        return all.Select((result, i) =>
            (Period: new Period(result.From, i + 1 < all.Count ? all[i + 1].From : DateTimeOffset.MaxValue).Intersect(range), result))
            .Where(p => !p.Period.IsEmpty);
    }

    private async Task<Finding> DescribeAsync(ClientRoute route, Leg? leg, Period period, ReplayedOutcome result, bool findsCause)
    {
        var (exchange, histories, cancellationToken) = (result.Exchange, journals.HistoriesAt(result.From), source.Cancellation);
        if (leg is not null && exchange is { Ends.Target: null, Fault: PacketOutcome.Dropped { Verdict.Table: (byte)PipelineTable.Forward, Node: var node } }
            && (node.State.IsRoutedLocally(leg.Address) || node.State.IsUnrouted(leg.Address)))
        {
            var reason = $"no pod has the address {leg.Address}{(route.Service is null ? "" : ", which is still an endpoint")}";
            return new Finding(Cause.NoPod, route.Service is null ? leg.Address : (leg.Address, route.NameOf(null)), reason, period, leg)
            {
                Remedy = source.Team is null ? new Remedy("See which pod had it:", $"kubectl fabric ip history {leg.Address}") : null,
            };
        }
        if (leg is not null
            && exchange is { Ends.Target: null, Fault: PacketOutcome.Dropped { Verdict.Table: (byte)PipelineTable.Forward, Node.Bridge: { } bridge } }
            && source.OwnersOf(leg.Address).Count == 0 && bridge.ClusterCidrs.Where(cidr => cidr.Contains(leg.Address)).ToList() is [var range, ..])
        {
            return new Finding(Cause.NoPod, (leg.Address, range), $"{leg.Address} lies in the cluster's pod range {range}, and no node has it", period, leg)
            {
                Remedy = new Remedy("Check whether it is a former pod's address, or whether the pod range overlaps with a network outside the cluster."),
            };
        }
        var chain = !findsCause ? null : result.Flip is { } flip ? await flip.FindCauseAsync(cancellationToken)
            : await new TraceReport(histories).FindCauseAsync(exchange, cancellationToken);
        // The period's end is exclusive.
        var last = period.IsOpen ? source.EndTime : period.To.AddMilliseconds(-1);
        var targetDenial = period.IsOpen && exchange.Fault is PacketOutcome.Dropped { PolicyVerdict: { } verdict }
            ? await DenialAtTargetAsync(leg, exchange, verdict)
            : null;
        if (source.Team is { } team)
        {
            var findings = new TeamRuleFindings(team, _policies, histories, cancellationToken);
            return WithOrigin(await findings.DescribeAsync(route, leg, period, exchange, chain, targetDenial, last), result, chain);
        }

        var notes = findsCause ? await ITraceStep.CollectNotesAsync(exchange, histories, last, cancellationToken) : [];
        var finding = exchange.Fault is PacketOutcome.Dropped { PolicyVerdict: not null } dropped
            ? _policies.Describe(route, leg, period, dropped, chain, targetDenial)
            : new Finding(Cause.Dropped, PlaceOfDrop(exchange),
                exchange.NotSentReason ?? $"its {(exchange.HasArrived ? "replies" : "packets")} are {exchange.Fault}", period, leg)
            {
                Remedy = RemedyOf(result, chain),
            };
        return WithOrigin(finding with { Evidence = [.. finding.Evidence, .. notes.Select(DiagnosisText.Sentence)] }, result, chain);
    }

    private Finding WithOrigin(Finding finding, ReplayedOutcome result, CauseChain? chain)
    {
        if (MaskedDenialOf(result) is { } masked)
            return finding with { Changes = _policies.LastChangesOf(masked, finding.Period.From), WasMasked = true };
        var node = result.Flip?.Node.Name ?? (result.Exchange.Fault as PacketOutcome.Dropped)?.Node.Name;
        return finding with
        {
            Origin = finding.Changes.IsEmpty && finding.Period.From == result.From ? OriginOf(chain) : null,
            Events = source.Team is null && node is { } name && chain is { Links.IsEmpty: false } ? new EventChain(name, chain) : null,
        };
    }

    /// <summary>Describes the root-cause event. Null for a namespace-scoped user, because an event may name any namespace's objects.</summary>
    private string? OriginOf(CauseChain? chain) =>
        source.Team is null && chain?.Origin is { } link ? $"{DiagnosisText.Time(link.Time)}  {Humanize.ShortIds(link.Text)}" : null;

    /// <summary>
    /// Returns the denial if the event only unmasked it by removing an earlier drop. Such an event may be a fix, and must not be reported as the cause.
    /// </summary>
    private static PolicyVerdict? MaskedDenialOf(ReplayedOutcome result)
    {
        if (result.Flip?.Before.Fault is not PacketOutcome.Dropped { PolicyVerdict: { } before }
            || result.Exchange.Fault is not PacketOutcome.Dropped { PolicyVerdict: { } current })
            return null;
        var isLaterStage = before.Direction == current.Direction
            ? before.Rule?.Tier == PolicyTier.Admin && current.Rule?.Tier != PolicyTier.Admin
                || before.Rule?.Tier == PolicyTier.NetworkPolicy && current.Rule?.Tier is null or PolicyTier.Baseline
            : current.Direction == PolicyDirection.Ingress;
        return isLaterStage ? current : null;
    }

    /// <summary>Evaluates the target's policies for a packet that the source's policies dropped, because a remedy must satisfy both.</summary>
    private async Task<PolicyVerdict?> DenialAtTargetAsync(Leg? leg, Exchange exchange, PolicyVerdict verdict)
    {
        if (verdict.Direction != PolicyDirection.Egress || exchange is not { HasArrived: false, Ends: { Target: not null } ends }
            || leg?.Target.Node is not { } node || !journals.HistoriesAt(source.EndTime).TryGetValue(node, out var history))
            return null;
        if (!_finalStates.TryGetValue(node, out var state))
        {
            var at = source.Range.Until is { } until ? new EventBound(null, until) : (EventBound?)null;
            state = _finalStates[node] = (await history.StateAtAsync(at, source.Cancellation)).State;
        }
        return ends.EvaluatePolicies(state, PolicyDirection.Ingress) is { IsAllowed: false } denial ? denial : null;
    }

    private static Remedy? RemedyOf(ReplayedOutcome result, CauseChain? chain)
    {
        if (result.Flip is { } flip && Remedies.CommandFor(flip) is { } command)
            return new Remedy($"Run the agent with --drift repair, or delete the foreign flow on {flip.Node.Name}:", command);
        return AdviceFor(result, chain) is { } advice ? new Remedy(DiagnosisText.Sentence(advice).TrimEnd('.')) : null;
    }

    private static string? AdviceFor(ReplayedOutcome result, CauseChain? chain) => result.Flip is { } flip ? Remedies.Suggest(flip, chain ?? CauseChain.Empty)
        : (result.Exchange.Fault as PacketOutcome.DroppedByHost)?.Remedy ?? (result.Exchange.Fault as PacketOutcome.Dropped)?.Explanation?.Remedy;
}
