using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Compiles the cluster's policies with and without a change, and evaluates the recorded connections against both. Changes nothing.</summary>
/// <param name="followed">The cluster's current policies; null if they have not been read.</param>
/// <param name="connections">Reads the connections of the pods in the given scopes.</param>
internal sealed class PolicyDryRun(
    IKubernetesApi api, NodeName node, Func<Task<FollowedPolicies?>> followed, Func<ImmutableArray<PodScope>, CancellationToken,
        Task<ClusterRecords>> connections,
    TimeProvider time) : IPolicyDryRun
{
    /// <summary>Each test holds all of the cluster's pods in memory, so only one runs at a time.</summary>
    private readonly SemaphoreSlim _turn = new(1);

    public async Task<PolicyTestAnswer> TestAsync(
        ImmutableArray<PolicyDefinition> changed, ImmutableArray<string> deleted, string ns, CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            return await TestInTurnAsync(changed, deleted, ns, cancellationToken);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<PolicyTestAnswer> TestInTurnAsync(
        ImmutableArray<PolicyDefinition> changed, ImmutableArray<string> deleted, string ns, CancellationToken cancellationToken)
    {
        var known = await followed() ?? throw new PolicyTrialException("the cluster's policies have not been read yet; fabric status says why");
        var gone = deleted.Select(name => Find(known.Policies, name, ns)).ToHashSet();
        // As with kubectl apply, the last policy with a name wins. In audit mode it would cut nothing, so it is tested as enforced.
        var @new = changed.GroupBy(p => p.Ref).ToDictionary(p => p.Key, p => p.Last() with { IsAudited = false });
        var old = known.Policies.Where(p => gone.Contains(p.Ref) || @new.ContainsKey(p.Ref)).ToArray();
        ImmutableArray<PodScope> scopes = [.. old.Concat(@new.Values).Select(p => p.Subject).OfType<PodScope>().Distinct()];
        var seen = await connections(scopes, cancellationToken);
        ClusterPods pods;
        try
        {
            pods = await ClusterPods.ReadAsync(api, known, seen.Answers.SelectMany(a => a.Pods), seen.ClusterCidrs, cancellationToken);
        }
        catch (KubernetesException e)
        {
            throw new PolicyTrialException($"the cluster's pods can't be read: {e.Message}", e);
        }
        var judged = Ends(seen, pods, scopes).ToArray();
        var selected = pods.Selected(scopes).ToArray();
        var subjects = judged.SelectMany(c => new[] { c.Source?.Pod, c.Target?.Pod }).OfType<PodInfo>().Concat(selected).Distinct().ToArray();
        var now = pods.Compile(known.Policies, subjects, seen.Nodes);
        var then = pods.Compile(known.Policies.Except(old).Concat(@new.Values), subjects, seen.Nodes);
        var (cut, allowed) = Compare(judged, now, then);
        return new PolicyTestAnswer(time.GetUtcNow(), node,
            [
                .. @new.Values.Select(p => new TestedPolicy(p.Ref, false, CountOf(p))),
                .. old.Where(p => gone.Contains(p.Ref) && !@new.ContainsKey(p.Ref)).Select(p => new TestedPolicy(p.Ref, true, CountOf(p))),
            ],
            [.. seen.Answers.Select(a => a.Node).Order()], [.. seen.Silent.Where(s => pods.AreOn(s.Node))], judged.Length, seen.Answers.Sum(a => a.LeftOut),
            seen.Answers.Any(a => a.Since is null) ? null : seen.Answers.Max(a => a.Since), cut, allowed, [.. Opened(selected, now, then)]);

        int CountOf(PolicyDefinition policy) => policy.Subject is { } scope ? selected.Count(p => pods.IsIn(scope, p)) : 0;
    }

    /// <summary>A connection between pods on two nodes is recorded by both nodes.</summary>
    private static IEnumerable<Judged> Ends(ClusterRecords seen, ClusterPods pods, ImmutableArray<PodScope> scopes)
    {
        var all = seen.Answers.SelectMany(a => a.Connections.Select(c => (By: a.Node, Seen: c)));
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
            if (source is null && IsPods(connection.Source) || target is null && IsPods(connection.Target))
                continue;
            if (IsSelected(source) || IsSelected(target))
            {
                var isOpen = same.Any(c => c.Open) && source is not { IsGone: true } && target is not { IsGone: true };
                yield return new Judged(network, connection, source, target, same.Min(c => c.First), last, isOpen)
                {
                    Domains = [.. same.SelectMany(c => c.Domains ?? []).Distinct()],
                    // Only the source's node sees a connection to a Service.
                    Node = isOfService ? seen.Vteps.GetValueOrDefault(both.First().By, []) : [],
                };
            }

            bool IsPods(IpAddress address) => network is null && !seen.OfNodes.Contains(address) && seen.ClusterCidrs.Any(c => c.Contains(address));
        }

        bool IsSelected(ClusterPods.Holder? end) => end is not null && scopes.Any(scope => pods.IsIn(scope, end.Pod));
    }

    private static (ImmutableArray<TestedConnection> Cut, ImmutableArray<TestedConnection> Allowed) Compare(Judged[] judged, PolicyState now, PolicyState then)
    {
        var (cut, allowed) = (ImmutableArray.CreateBuilder<TestedConnection>(), ImmutableArray.CreateBuilder<TestedConnection>());
        var (judgeNow, judgeThen) = (new PolicyEvaluator(now), new PolicyEvaluator(then));
        foreach (var c in judged.OrderByDescending(c => c.IsOpen).ThenByDescending(c => c.Last))
        {
            judgeNow.NamesOf = judgeThen.NamesOf = _ => c.Domains;
            var (before, after) = (c.Refusal(judgeNow), c.Refusal(judgeThen));
            if (before is null && after is not null)
                cut.Add(c.Decided(after, after.Reason, c.Domains is [var name, ..] ? after.RemedyFor(name) : after.Remedy));
            else if (before is not null && after is null)
                allowed.Add(c.Decided(before, $"now: {before.Reason}", null));
        }
        return (cut.ToImmutable(), allowed.ToImmutable());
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

    /// <param name="Source">Null if the source is not a pod.</param>
    private sealed record Judged(
        NetworkName? Network, ConnectionTuple Connection, ClusterPods.Holder? Source, ClusterPods.Holder? Target, DateTimeOffset First, DateTimeOffset Last,
        bool IsOpen)
    {
        /// <summary>The addresses of the source's node. Only needed if the target is a Service.</summary>
        public required ImmutableArray<IpAddress> Node { get; init; }

        public required ImmutableArray<string> Domains { get; init; }

        /// <summary>Why the connection is not allowed; null if it is.</summary>
        public PolicyVerdict? Refusal(PolicyEvaluator evaluator) =>
            Ask(Source, PolicyDirection.Egress, evaluator) ?? Ask(Target, PolicyDirection.Ingress, evaluator);

        public TestedConnection Decided(PolicyVerdict by, string reason, string? remedy) => new(
            Source?.Name ?? $"{Connection.Source}", Connection.Source, Target?.Name ?? Domains.FirstOrDefault() ?? $"{Connection.Target}", Connection.Target,
            Network, Connection.Service, First, Last, IsOpen, reason, by.Rule is { } rule ? [rule.Policy] : by.Isolating, by.Rule?.Part, remedy);

        private PolicyVerdict? Ask(ClusterPods.Holder? end, PolicyDirection direction, PolicyEvaluator evaluator) =>
            end is not null && evaluator.State.Pods.GetValueOrDefault(PodPolicies.KeyOf(end.Pod.Namespace, end.Pod.Name, Network)) is { } its
            && new ServiceEvaluator(evaluator, Node).Evaluate(its, direction, Connection) is { IsAllowed: false } verdict ? verdict : null;
    }
}
