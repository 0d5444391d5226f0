using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Evaluates the last release's recorded connections by their real ends, and reports those that pass today and would not.</summary>
internal sealed class UpgradeReview
{
    private readonly UpgradeInput _input;
    private readonly Scenario _scenario;
    private readonly ClusterState _state;
    private readonly RealEnds _realEnds;
    private readonly EarlierRules _earlier;
    private readonly KeepingPolicies _keeping;

    public UpgradeReview(UpgradeInput input)
    {
        _input = input;
        _scenario = new Scenario(new ProposedChange("", [], [], []), input.Cluster.ToLiveObjects(), UpgradeLayout.Of(input));
        _scenario.Pods.AddRange(input.Cluster.ToPods().Select(_scenario.Factory.FromObject));
        var lookup = new PodLookup(_scenario, input.Nodes);
        var recorded =
            from record in input.Records
            from end in new[] { record.Flow.Source, record.Flow.Target }
            from pod in lookup.Find(end, record.Flow.Network, record.Last).Pods
            select pod;
        Pod[] pods = [.. _scenario.LivePods.Concat(recorded).Distinct<Pod>(ReferenceEqualityComparer.Instance)];
        _state = Stages.Of(_scenario, pods).Now;
        _realEnds = new RealEnds(input, _scenario, lookup, _state);
        (_earlier, _keeping) = (new EarlierRules(_scenario, pods, input.ServiceCidrs), new KeepingPolicies(_scenario));
    }

    public UpgradeResult Run()
    {
        if (_scenario.Now.Policies.Count == 0)
            return new UpgradeResult(HasPolicies: false, 0, [], []);
        var byKnownEnds = _realEnds.Find().Where(connection => !connection.IsExempt).ToLookup(HasKnownEnds);
        var cuts =
            from connection in byKnownEnds[true]
            let denials = FindNewDenials(connection)
            where denials.Count > 0
            group (Connection: connection, Denials: denials) by KeyOf(connection, denials) into same
            let cut = CutOf([.. same.Select(entry => entry.Connection)], same.First().Denials)
            select cut;
        var unknown = byKnownEnds[false].Where(MayBeDenied).Select(DescribeUnknown).Distinct();
        return new UpgradeResult(HasPolicies: true, _input.Records.Length,
            [.. cuts.OrderBy(cut => $"{cut.Client} {cut.Server} {cut.Port}", StringComparer.Ordinal)], [.. FindRecordGaps(), .. unknown]);
    }

    private static string Summarize(IEnumerable<string> names) => names.Distinct().Order(StringComparer.Ordinal).ToArray() switch
    {
        [var only] => only,
        var several => $"{several[0]} and {several.Length - 1} more",
    };

    private static bool IsUnknownPod(End end) => end.Pod?.Origin == PodOrigin.Unknown;

    /// <summary>The denials of a connection that passes today; none if it would pass, or if it is denied already.</summary>
    private List<NewDenial> FindNewDenials(RealConnection connection)
    {
        var denials = new List<NewDenial>();
        foreach (var direction in new[] { PolicyDirection.Egress, PolicyDirection.Ingress })
        {
            if (connection.Evaluate(_state.Policies, direction) is not { IsAllowed: false } verdict)
                continue;
            if (_earlier.FindReason(connection, direction) is not { } rule)
                return [];
            denials.Add(new NewDenial(verdict, rule));
        }
        return denials;
    }

    /// <summary>Equal for the connections that one rule at each end can keep.</summary>
    private (string?, string?, string, NetworkName?, string) KeyOf(RealConnection connection, List<NewDenial> denials)
    {
        var causes = string.Join('\n', denials.Select(denial => $"{denial.Verdict.Direction} {denial.Rule} {denial.Verdict.Reason}"));
        return (PeerKeyOf(PolicyDirection.Ingress), PeerKeyOf(PolicyDirection.Egress), connection.Tuple.Service, connection.Flow.Network, causes);

        string? PeerKeyOf(PolicyDirection direction) => connection.PeerOf(direction).PolicyPod is { } pod
            ? $"{pod.Workload} {Workloads.SelectorOf(pod.Labels)}" : _keeping.HostFieldOf(connection, direction);
    }

    private CutConnection CutOf(List<RealConnection> connections, List<NewDenial> denials)
    {
        var latest = connections.MaxBy(connection => connection.Record.Last)!;
        // A connection that began before the period is only counted as open.
        var count = connections.Select(connection => connection.Record).Distinct().Sum(record => Math.Max(record.Counts.Connections, record.Counts.Open));
        return new CutConnection(Summarize(connections.Select(ClientNameOf)), Summarize(connections.Select(ServerNameOf)), latest.Tuple.Service,
            latest.Flow.Network, latest.Via, Math.Max(count, 1), latest.Record.Last, [.. denials.Select(CauseOf)]);

        CutCause CauseOf(NewDenial denial)
        {
            var (policy, remedy) = _keeping.For(connections, denial.Verdict);
            return new CutCause(denial.Verdict.Direction, denial.Rule, $"{EarlierRules.Describe(denial.Rule)}: {denial.Verdict.Reason}", policy, remedy);
        }
    }

    private static string ClientNameOf(RealConnection connection) => connection.Client.PolicyPod?.Workload ?? $"{connection.Flow.Source}";

    private string ServerNameOf(RealConnection connection)
    {
        var (server, field) = (connection.Server, _keeping.HostFieldOf(connection, PolicyDirection.Egress));
        return field switch
        {
            KeepingPolicies.ApiServerField => "the API server",
            KeepingPolicies.NodeField => connection.IsToOwnNode ? "its own node" : $"node {server.Node}",
            _ => server.PolicyPod?.Workload ?? (connection.LeavesCluster ? $"{connection.Flow.Target}" : $"{server.Address}"),
        };
    }

    private bool HasKnownEnds(RealConnection connection)
    {
        var client = connection.Client;
        var isGateway = client.Node is not null && client.Address == _scenario.Nodes.GatewayOf(client.Node, client.Address.IsV6);
        var isSumOfMasqueraded = client.Address.Bits == 0 && !connection.Masquerades.IsEmpty;
        return !isGateway && !isSumOfMasqueraded && !IsUnknownPod(client) && !IsUnknownPod(connection.Server);
    }

    /// <summary>Whether a stricter rule may deny a connection with an unknown end.</summary>
    private bool MayBeDenied(RealConnection connection)
    {
        if (IsUnknownPod(connection.Client) || IsUnknownPod(connection.Server))
        {
            var isDirect = connection is { Dialled: null, Masquerades.IsEmpty: true, IsToOwnNode: false };
            return !isDirect || _scenario.Now.Policies.Values.Any(policy => policy.IsAudited);
        }
        var (compiled, isV6) = (_state.Policies.Compiled, connection.Client.Address.IsV6);
        var pod = compiled.Of(connection.Server.PolicyPod, connection.Flow.Network);
        if (compiled.RulesOf(pod, PolicyDirection.Ingress).Any(entry => entry.Rule.Action == PolicyAction.Deny))
            return true;
        var anyClient = connection with { Client = new End(isV6 ? IpAddress.V6(0) : IpAddress.V4(0)) };
        return anyClient.Evaluate(_state.Policies, PolicyDirection.Ingress) switch
        {
            null or { Outcome: PolicyOutcome.NotSelected } => false,
            { IsAllowed: true, Rule: { } rule } => !AdmitsAllAddresses(rule, isV6),
            _ => true,
        };
    }

    private bool AdmitsAllAddresses(PolicyRule rule, bool isV6)
    {
        var policy = _scenario.Now.Policies[new ObjectId(rule.Policy.Kind, rule.Policy.Namespace, rule.Policy.Name)];
        return policy.Rules.First(defined => defined.Part == rule.Part).Peers is not { } peers
            || peers.Blocks.Concat(peers.Outside).Any(block => block is { Cidr.PrefixLength: 0, Except.IsEmpty: true } && block.Cidr.IsV6 == isV6);
    }

    private UpgradeGap DescribeUnknown(RealConnection connection) => new(null, IsUnknownPod(connection.Server)
        ? $"the records don't name some servers of {ClientNameOf(connection)} at {connection.Tuple.Service}"
        : $"the records don't name some clients of {ServerNameOf(connection)} at {connection.Tuple.Service}");

    private IEnumerable<UpgradeGap> FindRecordGaps()
    {
        var gaps = new RecordGaps(_scenario, new ClusterRecords(_input.Nodes, []), _input.Since, _input.At);
        // A node without pods matters too, because external clients enter there.
        var silent = _input.Nodes.Where(node => node.Fault is not null).Select(node => new MissingRecords(node.Node, node.Fault!));
        return [.. silent.Union(gaps.Silent).Concat(gaps.Incomplete).Select(missing => new UpgradeGap(missing.Node, missing.Reason)), .. _input.Gaps];
    }

    private sealed record NewDenial(PolicyVerdict Verdict, StricterRule Rule);
}
