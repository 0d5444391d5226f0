using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Compiles the cluster's policies with and without a change, and evaluates the recorded connections against both. Changes nothing.</summary>
/// <remarks>A team (a namespace-scoped user) can test only the policies of its namespace.</remarks>
/// <param name="readPolicies">The cluster's current policies; null if they have not been read.</param>
/// <param name="connections">Reads the connections of the pods in the given scopes.</param>
internal sealed class PolicyDryRun(
    IKubernetesApi api, NodeName node, Func<Task<WatchedPolicyObjects?>> readPolicies,
    Func<ImmutableArray<PodScope>, CancellationToken, Task<ClusterRecords>> connections, TimeProvider time) : IPolicyDryRun
{
    /// <summary>Each test holds all of the cluster's pods in memory, so only one runs at a time.</summary>
    private readonly SemaphoreSlim _lock = new(1);

    public async Task<PolicyTestResult> TestAsync(
        ImmutableArray<PolicyDefinition> changed, ImmutableArray<string> deleted, string ns, DryRunTeam? team, CancellationToken cancellationToken)
    {
        team?.EnsureInNamespace(changed);
        await _lock.WaitAsync(cancellationToken);
        try
        {
            return await TestLockedAsync(changed, deleted, ns, team, cancellationToken);
        }
        finally
        {
            _lock.Release();
        }
    }

    private async Task<PolicyTestResult> TestLockedAsync(
        ImmutableArray<PolicyDefinition> changed, ImmutableArray<string> deleted, string ns, DryRunTeam? team, CancellationToken cancellationToken)
    {
        var cluster = await readPolicies() ?? throw new PolicyDryRunException("the cluster's policies have not been read yet; fabric status says why");
        var visible = team is null ? cluster.Policies : cluster.Policies.RemoveAll(policy => policy.Ref.Namespace != team.Namespace);
        var deletedRefs = deleted.Select(name => Find(visible, name, ns)).ToHashSet();
        // As with kubectl apply, the last policy with a name wins. In audit mode it would deny nothing, so it is tested as enforced.
        var @new = changed.GroupBy(p => p.Ref).ToDictionary(p => p.Key, p => p.Last() with { IsAudited = false });
        var old = cluster.Policies.Where(p => deletedRefs.Contains(p.Ref) || @new.ContainsKey(p.Ref)).ToArray();
        ImmutableArray<PodScope> scopes = [.. old.Concat(@new.Values).Select(p => p.Subject).OfType<PodScope>().Distinct()];
        var records = await connections(scopes, cancellationToken);
        records = team?.Restrict(records) ?? records;
        ClusterPods pods;
        try
        {
            pods = await ClusterPods.ReadAsync(api, cluster, records.Results.SelectMany(a => a.Pods), records.ClusterCidrs, cancellationToken);
        }
        catch (KubernetesException e)
        {
            throw new PolicyDryRunException($"the cluster's pods can't be read: {e.Message}", e);
        }
        var recorded = ConnectionsOf(records, pods, scopes).Select(connection => connection with { Team = team }).ToArray();
        var selected = pods.SelectPods(scopes).ToArray();
        var subjects = recorded.SelectMany(c => new[] { c.Source?.Pod, c.Target?.Pod }).OfType<PodInfo>().Concat(selected).Distinct().ToArray();
        var current = pods.Compile(cluster.Policies, subjects, records.Nodes);
        var proposed = pods.Compile(cluster.Policies.Except(old).Concat(@new.Values), subjects, records.Nodes);
        var (before, after) = (new PolicyEvaluator(current), new PolicyEvaluator(proposed));
        var effects = recorded.OrderByDescending(c => c.IsOpen).ThenByDescending(c => c.Last).Select(c => c.Compare(before, after))
            .OfType<DryRunResult>().ToLookup(result => result.Effect, result => result.Connection);
        return new PolicyTestResult(time.GetUtcNow(), node,
            [
                .. @new.Values.Select(p => new TestedPolicy(p.Ref, false, CountOf(p))),
                .. old.Where(p => deletedRefs.Contains(p.Ref) && !@new.ContainsKey(p.Ref)).Select(p => new TestedPolicy(p.Ref, true, CountOf(p))),
            ],
            [.. records.Results.Select(a => a.Node).Order()], [.. records.FailedAgents.Where(s => pods.HasPodsOn(s.Node))],
            recorded.Length, records.Results.Sum(a => a.Omitted),
            records.Results.Any(a => a.Since is null) ? null : records.Results.Max(a => a.Since),
            [.. effects[DryRunEffect.Denied]], [.. effects[DryRunEffect.Allowed]],
            [.. NoLongerIsolated(selected, current, proposed)])
        {
            Departed = records.RemovedNodes.IsEmpty ? null : records.RemovedNodes,
            Undecided = effects.Contains(DryRunEffect.Undecided) ? [.. effects[DryRunEffect.Undecided]] : null,
        };

        int CountOf(PolicyDefinition policy) => policy.Subject is { } scope ? selected.Count(p => pods.IsInScope(scope, p)) : 0;
    }

    /// <summary>The selected pods' connections, each only once: a connection between pods on two nodes is recorded by both.</summary>
    private static IEnumerable<DryRunConnection> ConnectionsOf(ClusterRecords records, ClusterPods pods, ImmutableArray<PodScope> scopes)
    {
        var all = records.Results.SelectMany(a => a.Connections.Select(c => (a.Node, Record: c)));
        var withDomains = all.Select(c => c.Record).Where(c => c.Domains is not null).ToArray();
        var dnsRecordedSince = withDomains.GroupBy(c => c.Source).ToDictionary(copies => copies.Key, copies => copies.Min(c => c.First));
        var byAddress = withDomains.ToLookup(c => (c.Source, c.ResolvedAddress ?? c.Target));
        foreach (var reports in all.GroupBy(c => (c.Record.Network, new ConnectionTuple(c.Record.Source, c.Record.Target, c.Record.Protocol, c.Record.Port))))
        {
            var (network, connection) = reports.Key;
            var isToService = network is null && records.ServiceCidrs.Any(c => c.Contains(connection.Target));
            if (isToService && !pods.HasExternalEndpoints(connection))
                continue;
            var copies = reports.Select(c => c.Record).ToArray();
            var last = copies.Max(c => c.Last);
            var (source, target) = (pods.Find(network, connection.Source, last), pods.Find(network, connection.Target, last));
            // No node has a record of this pod, so its labels are unknown.
            if (source is null && IsPodAddress(connection.Source) || target is null && IsPodAddress(connection.Target))
                continue;
            if (IsSelected(source) || IsSelected(target))
            {
                var isOpen = copies.Any(c => c.Open) && source is not { IsDeleted: true } && target is not { IsDeleted: true };
                yield return new DryRunConnection(network, connection, source, target, copies.Min(c => c.First), last, isOpen)
                {
                    Domains = [.. copies.SelectMany(c => c.Domains ?? []).Distinct()],
                    QueriedNames = [.. copies.SelectMany(c => c.QueriedNames ?? [.. (c.Domains ?? []).Take(1)]).Distinct()],
                    ResolvedAddress = copies.Select(c => c.ResolvedAddress).FirstOrDefault(address => address is not null) ?? connection.Target,
                    OtherNames = other => byAddress[(other.Source, other.Target)].SelectMany(c => c.Domains!.Value),
                    HostServices = [.. copies.SelectMany(HostServicesOf)],
                    WasDnsRecorded = dnsRecordedSince.TryGetValue(connection.Source, out var since) && since <= copies.Min(c => c.First),
                    // Only the source's node sees a connection to a Service.
                    NodeAddresses = [.. reports.Where(c => isToService || c.Record.HostServices is [_, ..]).Take(1)
                        .SelectMany(c => records.NodeAddresses.GetValueOrDefault(c.Node, []))],
                };
            }

            bool IsPodAddress(IpAddress address) =>
                network is null && !records.GatewayAddresses.Contains(address) && records.ClusterCidrs.Any(c => c.Contains(address));
        }

        // The bridge passes ClusterIPs to the host without evaluating the rules.
        IEnumerable<ConnectionTuple> HostServicesOf(RecordedConnection recorded) =>
            (recorded.HostServices ?? []).Select(service => ServiceEvaluator.ConnectionTo(recorded.Source, service))
                .Where(leg => !records.ServiceCidrs.Any(c => c.Contains(leg.Target)));

        bool IsSelected(ClusterPods.OwningPod? end) => end is not null && scopes.Any(scope => pods.IsInScope(scope, end.Pod));
    }

    private static IEnumerable<UnisolatedPod> NoLongerIsolated(PodInfo[] selected, PolicyState current, PolicyState proposed)
    {
        var names = selected.Select(p => (p.Namespace, p.Name)).ToHashSet();
        foreach (var (key, before) in current.Pods.Where(p => names.Contains((p.Value.Namespace, p.Value.Name))))
        {
            var after = proposed.Pods.GetValueOrDefault(key);
            if (before.IsIngressIsolated && after is not { IsIngressIsolated: true })
                yield return new UnisolatedPod(key, PolicyDirection.Ingress);
            if (before.IsEgressIsolated && after is not { IsEgressIsolated: true })
                yield return new UnisolatedPod(key, PolicyDirection.Egress);
        }
    }

    private static PolicyRef Find(ImmutableArray<PolicyDefinition> policies, string name, string ns)
    {
        var matches = policies.Select(p => p.Ref).Where(p => p.MatchesName(name) || (p.Namespace == ns && p.Name == name)).ToArray();
        return matches switch
        {
            [var only] => only,
            [] => throw new PolicyDryRunException(
                $"there is no policy '{name}' to delete: write NAME, NAMESPACE/NAME or KIND/NAMESPACE/NAME; without a namespace it is {ns}", "delete", name),
            _ => throw new PolicyDryRunException(
                $"'{name}' may be {string.Join(" or ", matches.Order())}: write {string.Join(" or ", matches.Order().Select(p => $"{p}".Replace(' ', '/')))}",
                    "delete", name),
        };
    }
}
