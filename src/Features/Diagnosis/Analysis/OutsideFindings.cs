using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Narrows down where attempts are lost once the bridge has handed them to the host: on the node, at its link, or beyond.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class OutsideFindings(EvidenceSource source, IReadOnlyDictionary<NodeName, NodeEvidence> evidence, NetworkErrorFindings errors)
{
    /// <summary>The number of other nodes whose clients are compared with the failing one.</summary>
    private const int MaxOtherNodes = 8;

    /// <summary>Other clients that open this many times as many connections may have used up a limit that all share.</summary>
    private const int BusyFactor = 3;

    private static readonly Cidr s_nat64 = Cidr.Parse("64:ff9b::/96");

    public async Task RefineAsync(ClientRoute route)
    {
        for (var i = 0; i < route.Findings.Count; i++)
        {
            if (route.Findings[i] is not { Cause: Cause.NoAnswer or Cause.Unreachable, Leg: { Target.Pod: null } leg, Failures: [var first, ..] } finding
                || route.Client.Node is not { } node || leg.Exits.Exists(exit => exit.Outcome.Node.Name != node)
                || first.Flow.Target.Kind == TrafficEndKind.Pod)
                continue;
            var period = new Period(first.Time, finding.Failures[^1].Time);
            var path = evidence.GetValueOrDefault(node)?.Routes
                .LastOrDefault(scan => scan.Target == leg.Address && scan.At - period.To < TimeSpan.FromMinutes(1));
            var reports = errors.ErrorsOf(route.Client, period).Where(error => (error.Peer, error.Port) == (leg.Address, leg.Port)).ToList();
            route.Findings[i] = WrongRoute(finding, node, path) ?? (!finding.IsUnexplained ? finding
                : ReplyLost(finding, route, node, reports) ?? DroppedByNode(finding, route, node, reports)
                    ?? await BeyondNodeAsync(finding, route, node, period, path, reports));
        }
    }

    private static Finding? WrongRoute(Finding finding, NodeName node, RouteScan? path)
    {
        var address = finding.Leg!.Address;
        var check = new Remedy($"On {node}, look at the route:", $"ip route get {address}");
        if (path is { Device: null })
            return finding with { Reason = $"{node} has no route to {address}", IsUnexplained = false, LikelyCause = null, Remedy = check };
        // The bridges of Docker, libvirt and Podman have private subnets that often overlap with a company's.
        var isLocalBridge = path is { IsBridge: true, Gateway: null, Device: { } device }
            && ((string[])["docker", "br-", "virbr", "podman"]).Any(prefix => device.StartsWith(prefix, StringComparison.Ordinal));
        if (path is null || !path.IsLinkDown && !isLocalBridge)
            return null;
        return finding with
        {
            Reason = $"{node} routes {address} to its {(path.IsBridge ? "local bridge" : "device")} {path.Device}"
                + (path.IsLinkDown ? ", which has no carrier" : ""),
            IsUnexplained = false,
            LikelyCause = path.IsBridge ? $"The subnet of {path.Device} overlaps with the destination's network." : null,
            Remedy = check,
        };
    }

    /// <summary>Every handshake is half open for a moment, so one observation proves nothing.</summary>
    private static Finding? ReplyLost(Finding finding, ClientRoute route, NodeName node, List<NetworkError> reports) =>
        reports.Where(error => error.Kind == NetworkErrorKind.ReplyLost).Sum(error => error.Count) < 2 ? null : finding with
        {
            Reason = $"the replies of {finding.Leg!.Target} reach {node}, and don't get from there to the pod",
            IsUnexplained = false,
            Evidence = finding.Evidence.Add("The host's conntrack saw the server accept, and no acknowledgement from the client."),
            LikelyCause = $"A routing rule on {node}, such as a VPN's, diverts packets for its pods, or a firewall there or in the pod drops the replies.",
            Remedy = new Remedy($"On {node}, look at the route to the pod:", $"ip route get {route.Source}; ip rule"),
        };

    private static Finding? DroppedByNode(Finding finding, ClientRoute route, NodeName node, List<NetworkError> reports)
    {
        if (NodeLocalServices.MayUse(finding.Leg!.Address, finding.Leg.Port)
            || !reports.Exists(error => error.Kind == NetworkErrorKind.NotForwarded) || reports.Exists(error => error.Kind == NetworkErrorKind.Forwarded))
            return null;
        var isToNode = finding.Leg.Target.Node == node;
        return finding with
        {
            Reason = $"its packets to {finding.Leg.Target} are dropped on {node}",
            IsUnexplained = false,
            Evidence = finding.Evidence.Add("The host's conntrack confirmed none of them, so they did not get through its firewall and routing."),
            LikelyCause = isToNode ? "A firewall rule in the node's input chain drops them."
                : $"A firewall on {node} drops forwarded packets, as the FORWARD policy of Docker or ufw does, or {route.Source.Family} forwarding is off.",
            Remedy = new Remedy($"On {node}, look for the rule or the chain's policy:", "(nft list ruleset; iptables-save) | grep -i drop"),
        };
    }

    private async Task<Finding> BeyondNodeAsync(
        Finding finding, ClientRoute route, NodeName node, Period period, RouteScan? path, List<NetworkError> reports)
    {
        var leg = finding.Leg!;
        if (reports.FindLast(error => error.Kind == NetworkErrorKind.Forwarded) is { Sender: { } sentAs } && leg.Target.Node != node)
        {
            var way = path is null ? "" : $", through {path.Device}{(path.Gateway is { } gateway ? $" to the router {gateway}" : "")}";
            finding = finding with
            {
                Evidence = finding.Evidence.Add($"They passed the firewall of {node} and left it as {sentAs}{way}."),
                LikelyCause = s_nat64.Contains(leg.Address) ? "DNS64 made up this address for an IPv4 host, and no NAT64 gateway translates it."
                    : sentAs == route.Source && leg.Target.Node is null
                    ? "They keep the pod's address, and the destination or a router has no route back to it, or rejects it."
                    : finding.LikelyCause ?? $"A firewall or security group beyond {node} drops them, or the host is down.",
                Remedy = leg.Target.Node is null ? new Remedy($"Check that the firewalls on the way, and the host itself, admit {sentAs}.") : finding.Remedy,
            };
        }
        // Other clients' traffic is hidden from a team (a namespace-scoped user).
        return source.Team is null && finding.Period.IsOpen ? Compare(finding, route, node, await ReadOthersAsync(route, node)) : finding;
    }

    private async Task<List<Attempt>> ReadOthersAsync(ClientRoute route, NodeName node)
    {
        var nodes = source.Nodes.Where(other => other.LeftAt is null && source.IsLive).Select(other => other.Name).Take(MaxOtherNodes).Append(node);
        var recent = source.Range with { Since = source.EndTime - OutcomeFindings.MaxGap };
        return [.. Attempt.Extract(await source.QueryAsync(nodes, EvidenceRoutes.Attempts, _ => recent), recent).Where(a =>
            a.Flow is { Lookup: null, Target.Kind: not TrafficEndKind.Pod } && a.Node == a.Flow.Source.Node && a.Protocol == route.Protocol)];
    }

    /// <summary>What works beside the failure says which part it depends on.</summary>
    private static Finding Compare(Finding finding, ClientRoute route, NodeName node, List<Attempt> attempts)
    {
        var leg = finding.Leg!;
        var all = attempts.FindAll(a => a.Flow.Target.Address == leg.Address && a.Flow.Source.Address != route.Source && a.Flow.Port == leg.Port);
        var toTarget = all.FindAll(a => a.Time - finding.Failures[0].Time > -Attempt.Tolerance);
        var reached = toTarget.FindAll(a => a.IsSuccess && a.Time - finding.Failures[0].Time > Attempt.Tolerance);
        var hasWorked = route.Attempts.Exists(p => p.Leg == leg && p.Attempt.IsSuccess);
        var busiest = toTarget.GroupBy(a => a.Flow.Source.WorkloadName).Where(client => client.Key != finding.Failures[0].Flow.Source.WorkloadName)
            .Select(client => (Name: client.Key, Count: Attempt.CountDistinct(client))).DefaultIfEmpty().MaxBy(client => client.Count);
        if (hasWorked && busiest.Count > BusyFactor * Attempt.CountDistinct(finding.Failures))
        {
            return Infer($"{busiest.Name} made {DiagnosisText.Count(busiest.Count, "attempt")} to the same address in that time.",
                "A limit that the clients share is reached: the ports of a NAT gateway (SNAT exhaustion), or the server's limit for one source address.");
        }
        if (reached.Count > 0 && reached.TrueForAll(a => a.Node != node))
        {
            return Infer($"Clients on {DiagnosisText.List(reached.Select(a => a.Node.Value))} reach the same address.",
                $"Only the address of {node} is not admitted, or only its path is broken.");
        }
        if (!hasWorked && all.FindLast(a => a.IsSuccess) is { } before && before.Node != node && toTarget.TrueForAll(a => a.IsSuccess))
        {
            return Infer($"{before.Flow.Source} reached the same address from {before.Node}, last at {DiagnosisText.Time(before.Time)}.",
                $"The address of {before.Node} is admitted, and that of {node} is not.");
        }
        if (leg.Target.Node is null && FamilyFact(attempts, route, node, hasWorked) is { } family)
            return Infer(family, $"The network beyond {node} lacks IPv6 connectivity, or its firewall allows only IPv4.");
        return finding.IsIntermittent
            ? finding with { LikelyCause = "A NAT gateway lacks ports, a load balancer has a bad backend, or a filter drops some source ports." }
            : finding;

        Finding Infer(string fact, string inference) => finding with { Evidence = finding.Evidence.Add(fact), LikelyCause = inference };
    }

    private static string? FamilyFact(List<Attempt> attempts, ClientRoute route, NodeName node, bool hasWorked)
    {
        var outside = attempts.Where(a => a.IsSuccess && a.Node == node && a.Flow.Target.Kind == TrafficEndKind.External).ToList();
        return route.Source.IsV6 && !hasWorked && !outside.Exists(a => a.Flow.Source.Address.IsV6)
            ? $"No IPv6 connection from {node} to the outside has succeeded in that time{(outside.Count > 0 ? ", and IPv4 connections have" : "")}."
            : null;
    }
}
