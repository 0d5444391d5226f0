using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Compiles the cluster's policies with and without a change, and evaluates the recorded connections against both. Changes nothing.</summary>
/// <remarks>A team (a namespace-scoped user) can test only the policies of its namespace.</remarks>
/// <param name="followed">The cluster's current policies; null if they have not been read.</param>
/// <param name="connections">Reads the connections of the pods in the given scopes.</param>
internal sealed class PolicyDryRun(
    IKubernetesApi api, NodeName node, Func<Task<FollowedPolicies?>> followed, Func<ImmutableArray<PodScope>, CancellationToken,
        Task<ClusterRecords>> connections,
    TimeProvider time) : IPolicyDryRun
{
    /// <summary>Each test holds all of the cluster's pods in memory, so only one runs at a time.</summary>
    private readonly SemaphoreSlim _lock = new(1);

    public async Task<PolicyTestAnswer> TestAsync(
        ImmutableArray<PolicyDefinition> changed, ImmutableArray<string> deleted, string ns, DryRunTeam? team, CancellationToken cancellationToken)
    {
        team?.DemandOwn(changed);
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

    private async Task<PolicyTestAnswer> TestLockedAsync(
        ImmutableArray<PolicyDefinition> changed, ImmutableArray<string> deleted, string ns, DryRunTeam? team, CancellationToken cancellationToken)
    {
        var known = await followed() ?? throw new PolicyTrialException("the cluster's policies have not been read yet; fabric status says why");
        var visible = team is null ? known.Policies : known.Policies.RemoveAll(policy => policy.Ref.Namespace != team.Namespace);
        var gone = deleted.Select(name => Find(visible, name, ns)).ToHashSet();
        // As with kubectl apply, the last policy with a name wins. In audit mode it would deny nothing, so it is tested as enforced.
        var @new = changed.GroupBy(p => p.Ref).ToDictionary(p => p.Key, p => p.Last() with { IsAudited = false });
        var old = known.Policies.Where(p => gone.Contains(p.Ref) || @new.ContainsKey(p.Ref)).ToArray();
        ImmutableArray<PodScope> scopes = [.. old.Concat(@new.Values).Select(p => p.Subject).OfType<PodScope>().Distinct()];
        var seen = await connections(scopes, cancellationToken);
        seen = team?.Limit(seen) ?? seen;
        ClusterPods pods;
        try
        {
            pods = await ClusterPods.ReadAsync(api, known, seen.Answers.SelectMany(a => a.Pods), seen.ClusterCidrs, cancellationToken);
        }
        catch (KubernetesException e)
        {
            throw new PolicyTrialException($"the cluster's pods can't be read: {e.Message}", e);
        }
        var recorded = ConnectionsOf(seen, pods, scopes).Select(connection => connection with { Team = team }).ToArray();
        var selected = pods.Selected(scopes).ToArray();
        var subjects = recorded.SelectMany(c => new[] { c.Source?.Pod, c.Target?.Pod }).OfType<PodInfo>().Concat(selected).Distinct().ToArray();
        var now = pods.Compile(known.Policies, subjects, seen.Nodes);
        var then = pods.Compile(known.Policies.Except(old).Concat(@new.Values), subjects, seen.Nodes);
        var (before, after) = (new PolicyEvaluator(now), new PolicyEvaluator(then));
        var effects = recorded.OrderByDescending(c => c.IsOpen).ThenByDescending(c => c.Last).Select(c => c.Compare(before, after))
            .OfType<DryRunResult>().ToLookup(result => result.Effect, result => result.Connection);
        return new PolicyTestAnswer(time.GetUtcNow(), node,
            [
                .. @new.Values.Select(p => new TestedPolicy(p.Ref, false, CountOf(p))),
                .. old.Where(p => gone.Contains(p.Ref) && !@new.ContainsKey(p.Ref)).Select(p => new TestedPolicy(p.Ref, true, CountOf(p))),
            ],
            [.. seen.Answers.Select(a => a.Node).Order()], [.. seen.Silent.Where(s => pods.AreOn(s.Node))], recorded.Length, seen.Answers.Sum(a => a.LeftOut),
            seen.Answers.Any(a => a.Since is null) ? null : seen.Answers.Max(a => a.Since), [.. effects[DryRunEffect.Cut]], [.. effects[DryRunEffect.Allowed]],
            [.. Opened(selected, now, then)])
        {
            Departed = seen.Departed.IsEmpty ? null : seen.Departed,
            Undecided = effects.Contains(DryRunEffect.Undecided) ? [.. effects[DryRunEffect.Undecided]] : null,
        };

        int CountOf(PolicyDefinition policy) => policy.Subject is { } scope ? selected.Count(p => pods.IsIn(scope, p)) : 0;
    }

    /// <summary>The selected pods' connections, each only once: a connection between pods on two nodes is recorded by both.</summary>
    private static IEnumerable<DryRunConnection> ConnectionsOf(ClusterRecords seen, ClusterPods pods, ImmutableArray<PodScope> scopes)
    {
        var all = seen.Answers.SelectMany(a => a.Connections.Select(c => (By: a.Node, Seen: c)));
        var named = all.Select(c => c.Seen).Where(c => c.Domains is not null).ToArray();
        var namedSince = named.GroupBy(c => c.Source).ToDictionary(same => same.Key, same => same.Min(c => c.First));
        var byAddress = named.ToLookup(c => (c.Source, c.ResolvedAddress ?? c.Target));
        foreach (var both in all.GroupBy(c => (c.Seen.Network, new ConnectionTuple(c.Seen.Source, c.Seen.Target, c.Seen.Protocol, c.Seen.Port))))
        {
            var (network, connection) = both.Key;
            var isOfService = network is null && seen.ServiceCidrs.Any(c => c.Contains(connection.Target));
            if (isOfService && !pods.LeadsOutside(connection))
                continue;
            var same = both.Select(c => c.Seen).ToArray();
            var last = same.Max(c => c.Last);
            var (source, target) = (pods.Find(network, connection.Source, last), pods.Find(network, connection.Target, last));
            // No node has a record of this pod, so its labels are unknown.
            if (source is null && IsPodAddress(connection.Source) || target is null && IsPodAddress(connection.Target))
                continue;
            if (IsSelected(source) || IsSelected(target))
            {
                var isOpen = same.Any(c => c.Open) && source is not { IsGone: true } && target is not { IsGone: true };
                yield return new DryRunConnection(network, connection, source, target, same.Min(c => c.First), last, isOpen)
                {
                    Domains = [.. same.SelectMany(c => c.Domains ?? []).Distinct()],
                    Questions = [.. same.SelectMany(c => c.Questions ?? [.. (c.Domains ?? []).Take(1)]).Distinct()],
                    ResolvedAddress = same.Select(c => c.ResolvedAddress).FirstOrDefault(address => address is not null) ?? connection.Target,
                    OtherNames = other => byAddress[(other.Source, other.Target)].SelectMany(c => c.Domains!.Value),
                    HostServices = [.. same.SelectMany(HostServicesOf)],
                    WereAnswersRead = namedSince.TryGetValue(connection.Source, out var since) && since <= same.Min(c => c.First),
                    // Only the source's node sees a connection to a Service.
                    Node = [.. both.Where(c => isOfService || c.Seen.HostServices is [_, ..]).Take(1).SelectMany(c => seen.Vteps.GetValueOrDefault(c.By, []))],
                };
            }

            bool IsPodAddress(IpAddress address) => network is null && !seen.OfNodes.Contains(address) && seen.ClusterCidrs.Any(c => c.Contains(address));
        }

        // The bridge passes ClusterIPs to the host without evaluating the rules.
        IEnumerable<ConnectionTuple> HostServicesOf(RecordedConnection recorded) =>
            (recorded.HostServices ?? []).Select(service => ServiceEvaluator.To(recorded.Source, service))
                .Where(leg => !seen.ServiceCidrs.Any(c => c.Contains(leg.Target)));

        bool IsSelected(ClusterPods.Holder? end) => end is not null && scopes.Any(scope => pods.IsIn(scope, end.Pod));
    }

    private static IEnumerable<OpenedPod> Opened(PodInfo[] selected, PolicyState now, PolicyState then)
    {
        var names = selected.Select(p => (p.Namespace, p.Name)).ToHashSet();
        foreach (var (key, before) in now.Pods.Where(p => names.Contains((p.Value.Namespace, p.Value.Name))))
        {
            var after = then.Pods.GetValueOrDefault(key);
            if (before.IsIngressIsolated && after is not { IsIngressIsolated: true })
                yield return new OpenedPod(key, PolicyDirection.Ingress);
            if (before.IsEgressIsolated && after is not { IsEgressIsolated: true })
                yield return new OpenedPod(key, PolicyDirection.Egress);
        }
    }

    private static PolicyRef Find(ImmutableArray<PolicyDefinition> policies, string name, string ns)
    {
        var called = policies.Select(p => p.Ref).Where(p => p.IsCalled(name) || (p.Namespace == ns && p.Name == name)).ToArray();
        return called switch
        {
            [var only] => only,
            [] => throw new PolicyTrialException(
                $"there is no policy '{name}' to delete: write NAME, NAMESPACE/NAME or KIND/NAMESPACE/NAME; without a namespace it is {ns}", "delete", name),
            _ => throw new PolicyTrialException(
                $"'{name}' may be {string.Join(" or ", called.Order())}: write {string.Join(" or ", called.Order().Select(p => $"{p}".Replace(' ', '/')))}",
                    "delete", name),
        };
    }
}
