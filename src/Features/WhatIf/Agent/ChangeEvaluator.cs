using System.Collections.Immutable;
using Fabric.Kubernetes;

namespace Fabric.WhatIf.Agent;

/// <summary>A change, with what it does to the recorded requests.</summary>
internal sealed record Evaluation(
    DateTimeOffset At, Scenario Scenario, Stages Stages, ClusterRecords Records, RecordGaps Gaps, ImmutableArray<Request> Requests,
    ImmutableArray<Prediction> Predictions, TeamView? Team);

/// <summary>Applies a change to a copy of the cluster's objects, and evaluates the recorded requests with and without it.</summary>
internal sealed class ChangeEvaluator(IKubernetesReader api, IClusterRecords cluster, TimeProvider time) : IChangeEvaluator, IDisposable
{
    /// <summary>Each evaluation holds all of the cluster's pods in memory, so only one runs at a time.</summary>
    private readonly SemaphoreSlim _lock = new(1);

    public void Dispose() => _lock.Dispose();

    public async Task<WhatIfResult> PredictAsync(ProposedChange change, DateTimeOffset since, TeamView? team, CancellationToken cancellationToken)
    {
        await _lock.WaitAsync(cancellationToken);
        try
        {
            return new WhatIfReport(await EvaluateAsync(team?.Restrict(change) ?? change, since, team, cancellationToken)).Build();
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

    private async Task<Evaluation> EvaluateAsync(ProposedChange change, DateTimeOffset since, TeamView? team, CancellationToken cancellationToken)
    {
        var live = await LiveObjects.ReadAsync(api, [.. change.Objects.Select(proposed => proposed.Id)], cancellationToken);
        ObjectChanges.CheckTarget(change, live);
        var scenario = new Scenario(change, live, await cluster.ReadLayoutAsync());
        await scenario.ReadPodsAsync(api, cancellationToken);
        var namespaces = scenario.NamespacesOf(scenario.Changes.Values)?.Union(ApplyDoubts.EndpointsOf(change).Select(entry => entry.Service.Namespace!));
        var records = await cluster.ReadAsync(new RequestQuery(since, namespaces, Limit: 0), cancellationToken);
        records = team is null ? records : records with { Nodes = [.. records.Nodes.Select(team.Restrict)] };
        var resolved = new RequestResolver(scenario, records.Nodes).Resolve();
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
