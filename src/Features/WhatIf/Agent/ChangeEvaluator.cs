using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>A change, with what it does to the recorded requests.</summary>
internal sealed record Evaluation(
    DateTimeOffset At, Scenario Scenario, Stages Stages, ClusterRecords Records, RecordGaps Gaps, ImmutableArray<Request> Requests,
    ImmutableArray<Prediction> Predictions, TeamView? Team);

/// <summary>Applies a change to a copy of the cluster's objects, and evaluates the recorded requests with and without it.</summary>
internal sealed class ChangeEvaluator(IKubernetesReader api, IClusterRecords cluster, NodeName node, TimeProvider time) : IChangeEvaluator, IDisposable
{
    /// <summary>Each evaluation holds all of the cluster's pods in memory, so only one runs at a time.</summary>
    private readonly SemaphoreSlim _lock = new(1);

    public Task<WhatIfResult> PredictAsync(ProposedChange change, DateTimeOffset since, TeamView? team, CancellationToken cancellationToken) =>
        RunAsync(async () =>
        {
            change = team?.Restrict(change) ?? change;
            var live = await ReadObjectsAsync(change, cancellationToken);
            ObjectChanges.CheckTarget(change, live);
            return new WhatIfReport(await EvaluateAsync(change, live, since, team, isPolicyTest: false, cancellationToken)).Build();
        }, cancellationToken);

    public Task<PolicyTestResult> TestPoliciesAsync(
        ProposedChange change, ImmutableArray<string> deleted, TeamView? team, CancellationToken cancellationToken) => RunAsync(async () =>
    {
        var foreign = change.Objects.FirstOrDefault(o => EvaluatedKind.Named(o.Id.Kind)?.Role == KindRole.Policy && o.Id.Namespace != team?.Namespace);
        if (team is not null && foreign is not null)
            throw new WhatIfException($"{foreign.Id} is not in namespace {team.Namespace}: omit it, or test it with -n set to its namespace", "body", "");
        change = team?.Restrict(change) ?? change;
        var live = await ReadObjectsAsync(change, cancellationToken);
        var visible = live.Objects.Keys.Where(id => EvaluatedKind.Named(id.Kind)!.Role == KindRole.Policy && (team is null || id.Namespace == team.Namespace));
        // A policy that is both deleted and given is replaced.
        var deletions = deleted.Select(name => new ProposedObject(FindPolicy([.. visible], name, change.Namespace), "--delete"));
        var since = time.GetUtcNow() - ConnectionsResult.Period;
        change = change with { Objects = [.. deletions, .. change.Objects] };
        var evaluation = await EvaluateAsync(change, live, since, team, isPolicyTest: true, cancellationToken);
        return new PolicyTestReport(evaluation, node).Build();
    }, cancellationToken);

    public void Dispose() => _lock.Dispose();

    private static ObjectId FindPolicy(ObjectId[] policies, string name, string ns)
    {
        var matches = policies.Where(id => new PolicyRef(id.Kind, id.Namespace, id.Name).MatchesName(name) || (id.Namespace == ns && id.Name == name))
            .OrderBy(id => $"{id}", StringComparer.Ordinal).ToArray();
        return matches switch
        {
            [var only] => only,
            [] => throw new WhatIfException(
                $"there is no policy '{name}' to delete: write NAME, NAMESPACE/NAME or KIND/NAMESPACE/NAME; without a namespace it is {ns}", "delete", name),
            _ => throw new WhatIfException(
                $"'{name}' may be {string.Join(" or ", matches.AsEnumerable())}: write {string.Join(" or ", matches.Select(id => $"{id.Kind}/{id.Key()}"))}",
                "delete", name),
        };
    }

    private async Task<T> RunAsync<T>(Func<Task<T>> evaluate, CancellationToken cancellationToken)
    {
        await _lock.WaitAsync(cancellationToken);
        try
        {
            return await evaluate();
        }
        catch (KubernetesException e)
        {
            throw new WhatIfException($"the cluster's objects can't be read: {e.Message}", e);
        }
        finally
        {
            _lock.Release();
        }
    }

    private Task<LiveObjects> ReadObjectsAsync(ProposedChange change, CancellationToken cancellationToken) =>
        LiveObjects.ReadAsync(api, [.. change.Objects.Select(proposed => proposed.Id)], cancellationToken);

    private async Task<Evaluation> EvaluateAsync(
        ProposedChange change, LiveObjects live, DateTimeOffset since, TeamView? team, bool isPolicyTest, CancellationToken cancellationToken)
    {
        var scenario = new Scenario(change, live, await cluster.ReadLayoutAsync(), isPolicyTest);
        await scenario.ReadPodsAsync(api, cancellationToken);
        // A policy test also counts the connections of policies that stay as they are.
        var namespaces = scenario.NamespacesOf(isPolicyTest ? scenario.Objects : scenario.Changes.Values)
            ?.Union(ApplyDoubts.EndpointsOf(change).Select(entry => entry.Service.Namespace!));
        var records = await cluster.ReadAsync(new RequestQuery(since, namespaces, IsByWorkload: !isPolicyTest, Limit: 0), cancellationToken);
        records = team is null ? records : records with { Nodes = [.. records.Nodes.Select(team.Restrict)] };
        var resolved = new RequestResolver(scenario, records.Nodes, isByWorkload: !isPolicyTest).Resolve();
        var requests = resolved.RemoveAll(request => team?.Includes(request) == false);
        var stages = Stages.Of(scenario, requests.SelectMany(request => request.Client.Pods.Concat(request.Server.Pods)));
        var (predictor, predictions) = (new Predictor(scenario, stages, requests, team), ImmutableArray.CreateBuilder<Prediction>());
        foreach (var request in requests)
        {
            cancellationToken.ThrowIfCancellationRequested();
            predictions.AddRange(predictor.Predict(request));
        }
        var now = time.GetUtcNow();
        var gaps = new RecordGaps(scenario, records, team?.Since > since ? team.Since : since, now);
        return new Evaluation(now, scenario, stages, records, gaps, requests, predictions.ToImmutable(), team);
    }
}
