using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Finds out why the last release lets a connection pass that the policies deny between its real ends. Not thread-safe.</summary>
internal sealed class EarlierRules
{
    private readonly ClusterNodes _nodes;
    private readonly ImmutableArray<Cidr> _serviceCidrs;
    private readonly StatePolicies _policies;

    /// <param name="pods">All pods at the ends of connections.</param>
    public EarlierRules(Scenario scenario, IEnumerable<Pod> pods, ImmutableArray<Cidr> serviceCidrs)
    {
        (_nodes, _serviceCidrs) = (scenario.Nodes, serviceCidrs);
        var objects = new ObjectSet(scenario.Live.Objects, ImmutableHashSet<ObjectId>.Empty, [], scenario.Live.AssignedHints);
        // The last release enforces the allow rules of a policy in audit mode.
        foreach (var (id, policy) in objects.Policies.Where(entry => entry.Value.IsAudited).ToList())
        {
            objects.Policies[id] = policy with
            {
                IsAudited = false, IsolatesIngress = false, IsolatesEgress = false, Rules = policy.Rules.RemoveAll(rule => rule.Action != PolicyAction.Accept),
            };
        }
        _policies = new StatePolicies(new CompiledPolicies(objects, pods, scenario.Live.Attachments, _nodes), objects, _ => null);
    }

    public static string Describe(StricterRule rule) => rule switch
    {
        StricterRule.OwnNode => "isolation will cover the pod's own node",
        StricterRule.RealServer => "egress rules will see the endpoint instead of the dialled address",
        StricterRule.RealClient => "ingress rules will see the client instead of a node",
        StricterRule.ClusterIp => "egress rules will apply to a ClusterIP that Fabric does not translate",
        StricterRule.DomainName => "a domain name will not allow servers in the cluster",
        _ => "a policy in audit mode will allow nothing",
    };

    /// <returns>Null if the last release denies it too, because the policies have changed since it was recorded.</returns>
    public StricterRule? FindReason(RealConnection connection, PolicyDirection direction)
    {
        var verdict = connection.Evaluate(_policies, direction);
        if (verdict is not { IsAllowed: false })
            return StricterRule.AuditMode;
        if (direction == PolicyDirection.Ingress)
            return connection.Masquerades.Any(address => Admits(connection, address)) ? StricterRule.RealClient : null;
        if (connection.Flow.Network is not null)
            return null;
        if (_serviceCidrs.Any(cidr => cidr.Contains(connection.Server.Address)))
            return StricterRule.ClusterIp;
        if (connection.IsToOwnNode && verdict.Outcome == PolicyOutcome.NoRule)
            return StricterRule.OwnNode;
        if (connection.Dialled is { } dialled && MayDial(connection, dialled))
            return StricterRule.RealServer;
        return IsAllowedByName(connection) ? StricterRule.DomainName : null;
    }

    private bool Admits(RealConnection connection, IpAddress source) =>
        _policies.Evaluate(connection.Server, PolicyDirection.Ingress, new End(source), connection.Tuple with { Source = source }, null)?.IsAllowed != false;

    private bool MayDial(RealConnection connection, ConnectionTuple dialled)
    {
        var verdict = EvaluateEgress(connection, dialled, []);
        var isToOwnNode = _nodes.OwnerOf(dialled.Target) == connection.Client.Node;
        return verdict is not { IsAllowed: false } || verdict.Outcome == PolicyOutcome.NoRule && isToOwnNode;
    }

    private bool IsAllowedByName(RealConnection connection)
    {
        var flow = connection.Flow;
        var requested = connection.Tuple with { Target = flow.RequestedAddress, Port = flow.Service?.Port ?? flow.Port };
        return EvaluateEgress(connection, requested, flow.Target.Domains) is { IsAllowed: true, Rule.Domain: not null };
    }

    private PolicyVerdict? EvaluateEgress(RealConnection connection, ConnectionTuple seen, IEnumerable<string> names)
    {
        _policies.Evaluator.NamesOf = _ => names;
        return _policies.Evaluate(connection.Client, PolicyDirection.Egress, new End(seen.Target), seen, null);
    }
}
